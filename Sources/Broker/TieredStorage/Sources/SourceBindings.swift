import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import RemoteLog

/// A topic that has `martlet.remote.source.topic`.
package struct ReadOnlyTopic: Equatable, Sendable {
    package let name: String
    package let id: KafkaUUID
    let partitions: Int
    package let source: SourceTopic
}

/// On the active controller, gives each read-only topic the id and the partition count of its
/// source, from the source cluster's backup of its metadata.
final class SourceBindings {
    /// The longest interval in ms between checks while a source is missing.
    private static let maxRetryMs: Int64 = 5000

    private let context: TieringContext
    private var topics: [ReadOnlyTopic] = []
    /// The source cluster's topics by name, and the backup that they are from.
    private var sources: (backup: ClusterObjects.Backup, topics: [String: Source])?
    /// The problem that was last reported for each read-only topic.
    private var problems: [KafkaUUID: String] = [:]
    private var timer: StoreScheduler.Ticket?
    private var isChecking = false

    private struct Source {
        let id: KafkaUUID
        let partitions: Int
        let isUploaded: Bool
    }

    init(_ context: TieringContext) { self.context = context }

    /// Sets the read-only topics; none unless this node is the active controller.
    func update(_ topics: [ReadOnlyTopic]) {
        guard topics != self.topics else { return }
        self.topics = topics
        let ids = Set(topics.map(\.id))
        problems = problems.filter { ids.contains($0.key) }
        check()
    }

    private func check() {
        guard !isChecking else { return }
        if let timer { context.scheduler.cancel(timer) }
        guard !topics.isEmpty else {
            sources = nil
            return
        }
        isChecking = true
        let checked = topics
        load { [self] result in
            isChecking = false
            guard topics == checked else { return check() }
            for topic in topics {
                switch result {
                case .success: report(bind(topic), of: topic)
                case .failure(let error): report(error.description, of: topic)
                }
            }
            var delay = context.number(.martletRemoteSourcePollMs)
            if topics.contains(where: { $0.source.id == nil }) {
                delay = min(delay, Self.maxRetryMs)
            }
            timer = context.scheduler.after(ms: delay) { [self] in check() }
        }
    }

    /// Updates `sources`. It takes one request unless the source has written a new backup.
    private func load(then: @escaping StoreClient.Then<Void>) {
        let client = context.scheduler.client(.source)
        client.listCluster { [self] result in
            result.continuing(then) { objects in
                guard let newest = objects.newestBackup else {
                    let reason =
                        "\(context.host.stores.source ?? "") has no cluster's metadata. Set "
                        + "martlet.remote.source to the other cluster's martlet.remote.storage"
                    return then(.failure(StoreError(.notFound, reason)))
                }
                guard newest != sources?.backup else { return then(.success(())) }
                client.load(newest) { [self] result in
                    then(result.map { sources = (newest, Self.sources(in: $0)) })
                }
            }
        }
    }

    private static func sources(in backup: ClusterBackup) -> [String: Source] {
        var found: [String: Source] = [:]
        for topic in backup.topics {
            let isTiered = topic.configs["remote.storage.enable"]?.lowercased() == "true"
            found[topic.name] = Source(
                id: topic.id, partitions: topic.partitions.count,
                isUploaded: isTiered || TopicName.backedUp.contains(topic.name))
        }
        return found
    }

    /// Requests the changes that a topic needs. Returns its problem, if any, with the remedy.
    private func bind(_ topic: ReadOnlyTopic) -> String? {
        let name = topic.source.name
        guard let source = sources?.topics[name] else {
            return topic.source.id == nil
                ? "the source cluster has no topic \(name). Create it, or delete this topic"
                : "the source topic \(name) was deleted. Delete this topic"
        }
        guard source.id == topic.source.id ?? source.id else {
            return "the source topic \(name) was deleted and created again. To serve the new "
                + "topic, delete this one and create it again"
        }
        if topic.source.id == nil || topic.partitions < source.partitions {
            let id = source.id
            let count = source.partitions
            context.effects.controllerJobs.append { $0.bind(topic, to: id, partitions: count) }
        }
        return source.isUploaded
            ? nil : "the source topic \(name) is not uploaded. Set its remote.storage.enable=true"
    }

    private func report(_ problem: String?, of topic: ReadOnlyTopic) {
        defer { problems[topic.id] = problem }
        guard let problem, problem != problems[topic.id] else { return }
        context.host.report(.source(.unusable(topic: topic.name, reason: problem)))
    }
}
