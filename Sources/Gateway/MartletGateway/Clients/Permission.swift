import ClientCore
import KafkaProtocol
import KafkaSecurity
import KafkaText
import MartletClient
import MartletConsole

/// A permission that the gateway checks explicitly, because the broker would enforce it too late or
/// not at all, as for schemas that are served from memory.
enum Permission: Hashable {
    case read(UTF8Key)
    case alterCluster
}

extension UserClients {
    /// How long a granted permission is cached.
    private static let validity = Duration.seconds(5)

    /// Checks with the cluster that the user has a permission. Brokers before 2.3 do not report
    /// topic permissions, so the first read fails instead. Brokers before 2.8 do not report cluster
    /// permissions, so `alterCluster` is always denied.
    ///
    /// - Throws: `ClientError` if authentication fails or the permission is denied.
    func check(_ permission: Permission) async throws(ClientError) {
        let now = ContinuousClock.now
        if let end = granted.withLock({ $0[permission] }), now < end { return }
        switch permission {
        case .read(let topic): try await checkMayRead(topic.string)
        case .alterCluster: try await checkMayAlterCluster()
        }
        granted.withLock { granted in
            granted = granted.filter { now < $0.value }
            granted[permission] = now + Self.validity
        }
    }

    private func checkMayRead(_ topic: String) async throws(ClientError) {
        let request = MetadataRequest(
            topics: [.init(name: topic)], allowAutoTopicCreation: false,
            includeTopicAuthorizedOperations: true)
        let found: MetadataResponse
        do { found = try await admin().send(request, to: .any, versions: 8...12).response } catch {
            guard case .unsupportedRequest = error else { throw error }
            return
        }
        guard let response = found.topics.first else { return }
        // The broker reports no operations for a topic that does not exist yet.
        let isAllowed =
            response.errorCode == 0
            ? response.topicAuthorizedOperations.allow(.read)
            : response.errorCode != KafkaError.topicAuthorizationFailed.rawValue
        guard isAllowed else {
            throw .broker(
                .topicAuthorizationFailed, message: "Not authorized to read topic \(topic)")
        }
    }

    private func checkMayAlterCluster() async throws(ClientError) {
        let request = DescribeClusterRequest(includeClusterAuthorizedOperations: true)
        let response = try await admin().send(request, to: .any, versions: 0...2).response
        guard response.errorCode == 0, response.clusterAuthorizedOperations.allow(.alter) else {
            throw .broker(
                .clusterAuthorizationFailed,
                message: "Managing connectors requires the ALTER permission on the cluster")
        }
    }
}
