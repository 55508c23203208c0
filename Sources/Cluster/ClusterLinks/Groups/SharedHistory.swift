import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// One position that the source has, or has lost, and that may need a change here.
struct OffsetDifference {
    let group: SourceGroup
    /// Its origin is the topic's generation. The offset is -1 if the source has none.
    let source: CopiedOffset
    /// For a share group, the number of unfinished records if the source reports it.
    var lag: Int64?
}

/// Finds the fetched offsets that belong to the history of the copy (ADR 83).
///
/// An offset does if its coordinator, after the fetch, reports the copy's topic ID and the leader
/// epoch in which the copy's leader has last found its log to be a prefix of the source's.
struct SharedHistory {
    /// A difference whose offset belongs to the copy's history.
    typealias Confirmed = (
        difference: OffsetDifference, log: PartitionLinkStatus, leader: SourceCluster.Leader
    )

    let round: GroupRound
    let sourceClusterID: String
    /// Whether the leaders' last contacts may precede a rollback that kept IDs and epochs.
    let isInterrupted: Bool
    let context: LinkContext
    let client: SourceClient

    /// The pause between two queries of the leaders in ms, and the number of queries.
    private static let pollMs: Int64 = 250
    private static let maxPolls = 16

    /// `then` receives the confirmed differences. The others are postponed, or dropped if their
    /// partitions are stopped.
    ///
    /// - Parameter progress: the leaders' statuses, read after the offsets.
    func confirm(
        _ differences: [OffsetDifference], _ progress: LinkProgress,
        then: @escaping ([Confirmed]) -> Void
    ) {
        var logs: [TopicPartition: PartitionLinkStatus] = [:]
        for name in differences.map(\.source.partition) { logs[name] = status(of: name, progress) }
        // Without topic IDs, a recreated topic looks the same until a leader has fetched from it.
        let weak = logs.filter { name, log in
            let hasID = round.topics[name.topic]?.state.sourceTopicID != .zero
            return log.problem == nil && (isInterrupted || !hasID || log.sourceEpoch ?? 0 < 0)
        }
        // The first new contact may be one that was not yet published when the offsets were read.
        awaitContacts(weak.mapValues { _ in 2 }, logs, polls: Self.maxPolls) { logs in
            let byBroker = Dictionary(grouping: differences) { $0.group.coordinator }
            let parts = byBroker.sorted { $0.key?.description ?? "" < $1.key?.description ?? "" }
            gather(parts) { (part, done: @escaping ([Confirmed]) -> Void) in
                confirm(part.value, at: part.key, logs, then: done)
            } then: {
                then($0.flatMap { $0 })
            }
        }
    }

    private func status(of name: TopicPartition, _ progress: LinkProgress) -> PartitionLinkStatus? {
        round.topics[name.topic].flatMap { progress.status(of: name.partition, in: $0) }
    }

    /// Waits until some leaders have had a number of new contacts with the source. `then` receives
    /// the latest statuses, without those of the leaders that have not.
    private func awaitContacts(
        _ awaited: [TopicPartition: Int], _ logs: [TopicPartition: PartitionLinkStatus],
        polls: Int, then: @escaping ([TopicPartition: PartitionLinkStatus]) -> Void
    ) {
        guard !awaited.isEmpty, polls > 0 else {
            return then(logs.filter { awaited[$0.key] == nil })
        }
        let topics = Set(awaited.keys.map(\.topic)).sorted().compactMap { round.topics[$0] }
        context.after(ms: Self.pollMs) {
            context.statuses(of: topics) { progress in
                var rest: [TopicPartition: Int] = [:]
                var logs = logs
                for (name, count) in awaited {
                    let before = logs[name]?.contactMs
                    logs[name] = status(of: name, progress)
                    guard let log = logs[name], log.problem == nil else { continue }
                    let left = log.contactMs == before ? count : count - 1
                    if left > 0 { rest[name] = left }
                }
                awaitContacts(rest, logs, polls: polls - 1, then: then)
            }
        }
    }

    /// The coordinator is queried, because it deletes a topic's offsets when it learns of the
    /// topic's deletion, which other brokers may learn later.
    private func confirm(
        _ differences: [OffsetDifference], at coordinator: HostPort?,
        _ logs: [TopicPartition: PartitionLinkStatus], then: @escaping ([Confirmed]) -> Void
    ) {
        let names = Set(differences.map(\.source.partition.topic)).sorted()
        let request = MetadataRequest(
            topics: names.map { .init(name: $0) }, allowAutoTopicCreation: false)
        let versions = 9...MetadataRequest.validVersions.upperBound
        client.send(request, versions: versions, to: coordinator) { result in
            switch result.map({ SourceCluster($0) }) {
            case .success(let cluster) where cluster.id == sourceClusterID:
                return then(
                    differences.compactMap { check($0, logs[$0.source.partition], cluster) })
            // The next round reports the other cluster.
            case .success: round.fail(nil)
            case .failure(let failure): round.fail(failure)
            }
            then([])
        }
    }

    private func check(
        _ difference: OffsetDifference, _ log: PartitionLinkStatus?, _ cluster: SourceCluster
    ) -> Confirmed? {
        let name = difference.source.partition
        if PlantedBug.linkForeignOffsets.isPlanted, let log, log.problem?.kind == .recreated {
            return (try? cluster.leader(of: name, copiedAs: nil).get()).map {
                (difference, log, $0)
            }
        }
        var problem = log?.problem
        switch cluster.leader(of: name, copiedAs: round.topics[name.topic]?.state) {
        case .failure(let failure): problem = failure
        case .success(let leader):
            if let log, isPrefix(log, in: leader.epoch) { return (difference, log, leader) }
        }
        if problem?.kind.stops != true || round.isSyncing(name.topic) {
            round.postpone(difference.source, isBrief: problem == nil)
        }
        return nil
    }

    private func isPrefix(_ log: PartitionLinkStatus, in epoch: Int32) -> Bool {
        guard log.problem == nil, log.isSettled || log.phase != .syncing else { return false }
        if let confirmed = log.sourceEpoch { return confirmed == epoch }
        // A leader that runs 0.2.0 reports no epoch.
        return log.contactMs != nil && !context.host.controller.storesLinkVerdicts
    }
}
