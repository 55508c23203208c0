import ConnectWorkerCore
import MartletClient

/// Finds the topics in which a flow would read its own output, and so copy records without end.
struct MirrorCircles {
    let settings: MirrorSettings
    let clients: MirrorClients

    /// Returns the error for each such topic.
    ///
    /// - Parameters:
    ///   - topics: the selected topics.
    ///   - listed: all topics of the source cluster.
    ///   - current: the topics of the current tasks.
    /// - Throws: `RetriableError` if a cluster is unreachable.
    func errors(
        among topics: [String], listed: [TopicListing], current: Set<String>
    ) async throws(RetriableError) -> [String: String] {
        guard let route = settings.route else { return [:] }
        let circles = route.circles(
            among: topics, others: Self.knownRoutes,
            writesToSource: try await writesToSource(listed))
        let policy = settings.replicationPolicy
        let selected = Set(topics)
        var errors: [String: String] = [:]
        for topic in topics {
            let failure = "topic \(topic) is not mirrored, because its records would circle"
            let renaming = policy.kind == .identity ? ", or use DefaultReplicationPolicy" : ""
            if let path = circles[topic], path.isEmpty {
                errors[topic] =
                    "\(failure): flow \(settings.flow) writes to the cluster that it reads from. "
                    + "Correct the bootstrap servers, or add the topic to topics.exclude\(renaming)"
            } else if let path = circles[topic] {
                errors[topic] =
                    "\(failure) through \(([settings.flow] + path).joined(separator: ", ")). "
                    + "Add it to topics.exclude in one of these flows\(renaming)"
            } else if let origin = policy.origin(ofReturned: topic), selected.contains(origin),
                !current.contains(topic)
            {
                // A name is only an indication, so it stops no topic that is being copied. Such a
                // circle needs a longer name for each round.
                errors[topic] =
                    "\(failure): its name shows that it is this flow's copy of \(origin). Give "
                    + "each cluster the same alias in all flows, or add it to topics.exclude"
            }
        }
        return errors
    }

    /// Returns whether the tasks produce to the source cluster. Equal cluster IDs are not enough,
    /// because container images and examples give the same ID to many clusters.
    private func writesToSource(_ listed: [TopicListing]) async throws(RetriableError) -> Bool {
        let clients = clients
        let sourceID = try await required("describe cluster \(settings.source)") {
            () throws(ClientError) in try await clients.source.describeCluster().clusterID
        }
        return try await required("describe the cluster that the tasks produce to") {
            () throws(ClientError) in
            guard try await clients.output.describeCluster().clusterID == sourceID else {
                return false
            }
            return !Set(try await clients.output.listTopics()).isDisjoint(with: listed)
        }
    }

    /// The flows of the worker's connectors, and of its MirrorMaker file.
    private static var knownRoutes: [MirrorRoute] {
        let key = "connector.class"
        let name = "MirrorSource"
        return (WorkerView.current?.connectors() ?? []).filter { config in
            [MirrorSource.className, name, name + "Connector"].contains(config[key])
        }.compactMap { (try? MirrorSettings(config: $0))?.route }
    }
}

extension MirrorSettings {
    /// The flow's route. It is nil if the flow is disabled, or has transforms, which may rename
    /// topics or drop the records that return.
    fileprivate var route: MirrorRoute? {
        guard isEnabled, !hasTransforms else { return nil }
        return MirrorRoute(
            from: .init(alias: source, client: client("source", "admin")),
            to: .init(alias: target, client: client("target", "admin"))
        ) { mirrors($0) ? replicationPolicy.remoteTopic($0, of: source) : nil }
    }
}
