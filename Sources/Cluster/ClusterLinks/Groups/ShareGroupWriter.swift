import ClusterController
import KafkaCoordinators
import KafkaText
import KafkaWire
import NodeStatus

/// Applies the start offsets of the source's share groups, whose state has no origin.
///
/// Setting a start offset discards the delivery state, so an equal one is left alone. One moves
/// back only if the link has set it, or after a reversal.
struct ShareGroupWriter {
    let round: GroupRound
    let memory: GroupMemory
    let context: LinkContext

    func write(_ all: [SharedHistory.Confirmed], then: @escaping () -> Void) {
        guard context.image.features.level(of: .share) >= 1 else {
            let message = GroupEnvironment.shareGroupsDisabled
            for source in all.map(\.difference.source) {
                round.omit(source, .rejected(.conflict, message: message))
            }
            return then()
        }
        let groups = Dictionary(grouping: all) { UTF8Key($0.difference.group.id) }
        gather(groups.sorted { $0.key < $1.key }) { (group, done: @escaping (()) -> Void) in
            write(group.value, of: group.key.string) { done(()) }
        } then: { _ in
            then()
        }
    }

    private func write(
        _ own: [SharedHistory.Confirmed], of group: String, then: @escaping () -> Void
    ) {
        let keys = own.map(\.log.partition).map { name in
            SharePartitionKey(
                groupID: group, topicID: round.topics[name.topic]?.image.id ?? .zero,
                partition: name.partition)
        }
        context.host.shareStartOffsets(of: keys) { local in
            if local == nil { round.fail(nil) }
            let changes = zip(own, local ?? []).compactMap { change($0.difference, $0.log, $1) }
            let starts = round.current(changes, in: context)
            guard !starts.isEmpty else { return then() }
            context.host.startShareGroup(at: starts, inShard: context.shard(of: group)) { error in
                for start in starts {
                    switch error {
                    case .none: remember(start)
                    case .nonEmptyGroup: round.omit(start, .membersHere)
                    default: round.report(.rejected(error), to: start)
                    }
                }
                then()
            }
        }
    }

    /// Returns the start offset to set, if any.
    ///
    /// - Parameter local: the start offset in this cluster, or -1.
    private func change(
        _ difference: OffsetDifference, _ log: PartitionLinkStatus, _ local: Int64
    ) -> CopiedOffset? {
        let source = difference.source
        let copied = memory.shareOffsets[source.group]?[source.partition]?.offset
        guard source.offset >= 0 else {
            if local == copied { round.omit(source, .shareDeleted) } else { forget(source) }
            return nil
        }
        let start = source.clamped(to: log)
        let isReplaceable = copied.map { $0 == local } ?? context.settings.isReverse
        guard local <= start.offset || isReplaceable else {
            if copied == nil, round.isFinal { round.omit(source, .shareAhead) }
            return nil
        }
        // Only a drained copy shows the end from which the source has computed the lag.
        if let lag = difference.lag, log.phase == .syncing, lag < log.highWatermark - start.offset {
            round.omit(source, .shareProgress)
        }
        guard local == start.offset else { return start }
        remember(start)
        return nil
    }

    private func remember(_ start: CopiedOffset) {
        memory.shareOffsets[start.group, default: [:]][start.partition] = start
    }

    private func forget(_ start: CopiedOffset) {
        memory.shareOffsets[start.group]?[start.partition] = nil
        if memory.shareOffsets[start.group]?.isEmpty == true {
            memory.shareOffsets[start.group] = nil
        }
    }
}
