import KafkaConfig
import KafkaProtocol
import KafkaWire
internal import MartletClient
import MartletRegistry
import NodeStatus

/// Whether a link has copied the registry's topic from another cluster.
enum TopicOrigin: Equatable {
    case local
    case linked(LinkedTopic)
    /// The user may not describe the topic's configs. The value is the leader epoch divided by the
    /// 1,000 that each promotion adds, so it changes with each failover.
    case hidden(takeovers: Int32)

    /// Whether the topic was read-only when its leader responded.
    var isReadOnly: Bool {
        if case .linked(let state) = self { state.phase != .promoted } else { false }
    }

    /// The promotion after which IDs must be skipped.
    var takeover: TopicTakeover? {
        switch self {
        case .local, .hidden(...0): nil
        case .linked(let state): TopicTakeover(state)
        case .hidden(let count): TopicTakeover(name: "epoch/\(count)", generation: count)
        }
    }
}

extension Admin {
    /// Returns a topic's origin according to its leader, because another broker may not know of a
    /// failover although the leader already accepts records.
    func origin(of topic: String) async throws(ClientError) -> TopicOrigin {
        let partitions = try await describeTopics([topic])[topic]?.get().partitions
        guard let partition = partitions?.first, let leader = partition.leader else {
            throw .broker(.leaderNotAvailable, message: "\(topic) has no leader")
        }
        let key = ConfigKey.martletLinkState.name
        let request = DescribeConfigsRequest(resources: [
            .init(
                resourceType: MartletClient.ConfigResource.Kind.topic.rawValue, resourceName: topic,
                configurationKeys: [key])
        ])
        guard let result = try await send(request, to: .broker(leader)).response.results.first
        else { throw .malformedResponse("DescribeConfigs omits \(topic)") }
        switch KafkaError(code: result.errorCode) {
        case .none: break
        case .topicAuthorizationFailed:
            return .hidden(takeovers: partition.leaderEpoch.rawValue / 1000)
        case let error: throw .broker(error, message: result.errorMessage)
        }
        guard let json = result.configs.first(where: { $0.name == key })?.value else {
            return .local
        }
        guard let state = LinkedTopic(json: json) else {
            throw .malformedResponse("\(key) of \(topic) is \(json); upgrade this registry")
        }
        return .linked(state)
    }
}
