import ClusterController
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// Sends the requests of an ordinary client to a link's source, in the highest version that both
/// sides support. Apache Kafka 2.8 supports all of them.
final class SourceClient {
    typealias Then<Value> = (Result<Value, LinkFinding>) -> Void

    private let context: LinkContext
    /// The brokers of the last Metadata response.
    private var known: [HostPort] = []
    private var rotation = 0
    /// The `rotation` of the last response from any broker.
    private var answered: Int?

    init(_ context: LinkContext) { self.context = context }

    /// Sends the next requests to another broker, because this one's metadata may be stale.
    ///
    /// A failed request has already moved on. A second step could skip the only live broker.
    func rotate() { if answered == rotation { rotation += 1 } }

    /// Sends a request to one broker, or to any.
    func send<Request: KafkaRequest>(
        _ request: Request, versions: ClosedRange<Int16>? = nil, to broker: HostPort? = nil,
        then: @escaping Then<Request.Response>
    ) {
        let settings = context.settings
        let candidates = settings.bootstrapServers + known
        let route = SourceRoute(
            address: broker ?? candidates[rotation % candidates.count],
            connection: settings.connection, isFetch: false)
        let versions = versions ?? Request.apiKey.validVersions
        context.host.send(request, versions: versions, to: route) { [self, rotation] result in
            if broker == nil, rotation == self.rotation {
                if case .failure = result { self.rotation += 1 } else { answered = rotation }
            }
            then(result.map { $0.0 })
        }
    }

    /// Requests the brokers and some topics, or all for `nil`. Fails if the cluster is not the
    /// link's source.
    func metadata(
        of topics: [String]?, withRights: Bool = false, then: @escaping Then<SourceCluster>
    ) {
        let request = MetadataRequest(
            topics: topics?.map { .init(name: $0) }, allowAutoTopicCreation: false,
            includeTopicAuthorizedOperations: withRights)
        send(request, versions: 9...MetadataRequest.validVersions.upperBound) { [self] result in
            then(result.flatMap { accept(SourceCluster($0)) })
        }
    }

    /// Checks that all brokers of `cluster` report its leaders for some topics. A deposed leader
    /// responds with old offsets, and a new one lists no groups until it knows of its election.
    ///
    /// - Parameter then: receives the reason why the leaders' responses may be incomplete.
    func confirmLeaders(
        of topics: [String], in cluster: SourceCluster, then: @escaping (LinkFinding?) -> Void
    ) {
        let request = MetadataRequest(
            topics: topics.map { .init(name: $0) }, allowAutoTopicCreation: false)
        gather(cluster.addresses) { [self] address, done in
            send(
                request, versions: 9...MetadataRequest.validVersions.upperBound, to: address,
                then: done)
        } then: { (results: [Result<MetadataResponse, LinkFinding>]) in
            for case .failure(let failure) in results { return then(failure) }
            let views = results.compactMap { try? SourceCluster($0.get()) }
            let unsettled = topics.first { name in
                let leaders = cluster.leadership(of: name)
                return leaders.contains { cluster.brokers[$0[0]] == nil }
                    || views.contains { $0.leadership(of: name) != leaders }
            }
            then(
                unsettled.map {
                    LinkFinding(.waiting, $0, "Its leaders at the source are changing.")
                })
        }
    }

    private func accept(_ cluster: SourceCluster) -> Result<SourceCluster, LinkFinding> {
        let failure: LinkFinding
        if cluster.id.isEmpty || cluster.brokers.isEmpty {
            failure = LinkFinding(.unavailable, "", "The source reports no brokers or cluster ID.")
        } else if let expected = context.settings.sourceClusterID, cluster.id != expected {
            failure = LinkFinding(
                .clusterChanged, "",
                "Cluster \(cluster.id) responds instead of \(expected). Correct "
                    + "bootstrap.servers, or fail the link over.")
        } else if cluster.id == context.host.controller.settings.clusterID {
            failure = LinkFinding(
                .conflict, "",
                "bootstrap.servers leads to this cluster itself, or to one with the same "
                    + "cluster ID. Two linked clusters need different IDs.")
        } else {
            known = cluster.addresses
            return .success(cluster)
        }
        rotate()
        return .failure(failure)
    }

    /// Looks up offsets at their leaders. `then` has a result for each partition; an offset is -1
    /// if no record has reached the timestamp.
    ///
    /// - Parameter isStable: whether the latest offset is the last stable one.
    func offsets(
        of leaders: [TopicPartition: SourceCluster.Leader], at timestamp: Int64,
        isStable: Bool = false,
        then: @escaping ([TopicPartition: Result<Int64, LinkFinding>]) -> Void
    ) {
        var found = leaders.mapValues { _ in
            Result<Int64, LinkFinding>.failure(LinkFinding(.unknownServerError, "", "ListOffsets"))
        }
        let groups = Dictionary(grouping: leaders.sorted { $0.key < $1.key }, by: \.value.address)
        let sorted = groups.sorted { $0.key.description < $1.key.description }
        gather(sorted) { [self] (group, done: @escaping (()) -> Void) in
            var request = ListOffsetsRequest(
                replicaID: SpecialReplicaID.consumer, isolationLevel: isStable ? 1 : 0)
            for (name, leader) in group.value {
                if request.topics.last?.name != name.topic {
                    request.topics.append(.init(name: name.topic))
                }
                request.topics[request.topics.count - 1].partitions.append(
                    .init(
                        partitionIndex: name.partition, currentLeaderEpoch: leader.epoch,
                        timestamp: timestamp))
            }
            send(request, versions: 5...9, to: group.key) { result in
                switch result {
                case .failure(let error):
                    for (name, _) in group.value { found[name] = .failure(error) }
                case .success(let response): found.merge(Self.offsets(in: response)) { $1 }
                }
                done(())
            }
        } then: { _ in
            then(found)
        }
    }

    private static func offsets(
        in response: ListOffsetsResponse
    ) -> [(TopicPartition, Result<Int64, LinkFinding>)] {
        response.topics.flatMap { topic in
            topic.partitions.map { partition in
                let name = TopicPartition(topic: topic.name, partition: partition.partitionIndex)
                let error = KafkaError(code: partition.errorCode)
                if error == .none { return (name, .success(partition.offset)) }
                return (name, .failure(LinkFinding(error, "\(name)", "ListOffsets")))
            }
        }
    }

    /// Looks up one offset of every partition of some topics. A topic fails as a whole.
    func offsets(
        ofTopics names: [String], in cluster: SourceCluster, at timestamp: Int64,
        isStable: Bool = false, then: @escaping ([String: Result<[Int64], LinkFinding>]) -> Void
    ) {
        let partitions = names.flatMap { name in
            (cluster.topics[name]?.partitions.indices ?? 0..<0).map {
                TopicPartition(topic: name, partition: Int32($0))
            }
        }
        var leaders: [TopicPartition: SourceCluster.Leader] = [:]
        for name in partitions {
            leaders[name] = try? cluster.leader(of: name, copiedAs: nil).get()
        }
        offsets(of: leaders, at: timestamp, isStable: isStable) { found in
            var topics: [String: Result<[Int64], LinkFinding>] = [:]
            for (name, own) in Dictionary(grouping: partitions, by: \.topic) {
                topics[name] = Result { () throws(LinkFinding) in
                    try own.map { partition throws(LinkFinding) in
                        let missing = LinkFinding(.leaderNotAvailable, "\(partition)", "Metadata")
                        return try (found[partition] ?? .failure(missing)).get()
                    }
                }
            }
            then(topics)
        }
    }

    /// Requests the configs of topics. `then` has a result for each that the source responds for.
    ///
    /// - Parameter keys: `nil` for all.
    func configs(
        of topics: [String], keys: [String]? = nil,
        then: @escaping ([String: Result<SourceConfigs, LinkFinding>]) -> Void
    ) {
        var found: [String: Result<SourceConfigs, LinkFinding>] = [:]
        gather(topics.chunks(of: 500), limit: 2) { [self] (names, done: @escaping (()) -> Void) in
            let request = DescribeConfigsRequest(
                resources: names.map {
                    .init(
                        resourceType: ConfigResourceType.topic.rawValue, resourceName: $0,
                        configurationKeys: keys)
                })
            send(request) { result in
                if case .failure(let error) = result {
                    for name in names { found[name] = .failure(error) }
                }
                for topic in (try? result.get())?.results ?? [] {
                    let error = KafkaError(code: topic.errorCode)
                    found[topic.resourceName] =
                        error == .none
                        ? .success(SourceConfigs(topic.configs))
                        : .failure(LinkFinding(error, topic.resourceName, "DescribeConfigs"))
                }
                done(())
            }
        } then: { _ in
            then(found)
        }
    }
}
