import ClusterController
import KafkaCoordinators
import KafkaText
import KafkaWire
import NodeStatus

/// Applies the start offsets of the source's share groups, whose state has no origin.
///
/// Setting a start offset discards the delivery state. So a share-partition that has been consumed
/// here is left alone, unless its state may be from before a reversal.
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
        context.host.shareStates(of: keys) { local in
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
    private func change(
        _ difference: OffsetDifference, _ log: PartitionLinkStatus, _ local: ShareState
    ) -> CopiedOffset? {
        let source = difference.source
        let copied = memory.shareOffsets[source.group]?[source.partition]?.offset
        let isStale = copied == nil && context.settings.isReverse
        let hasAdvanced = local.startOffset >= 0 && local.startOffset != copied ?? local.startOffset
        let isConsumed = !isStale && (local.deliveryCompleteCount > 0 || hasAdvanced)
        guard source.offset >= 0 else {
            let isCopy = local.startOffset == copied && !isConsumed
            if isCopy { round.omit(source, .shareDeleted) } else { forget(source) }
            return nil
        }
        let start = source.clamped(to: log)
        // A stored start offset trails the finished records, which the lag accounts for. Only a
        // drained copy shows the end from which the source has computed it.
        let lag = log.phase == .syncing ? difference.lag : nil
        let finished = max(start.offset, lag.map { log.highWatermark - $0 } ?? 0)
        guard !isConsumed else {
            let reached = local.startOffset + Int64(max(0, local.deliveryCompleteCount))
            if reached < finished { round.omit(source, .committedInBoth) }
            return nil
        }
        guard local.startOffset <= start.offset || copied != nil || isStale else {
            if round.isFinal { round.omit(source, .shareAhead) }
            return nil
        }
        if finished > start.offset { round.omit(source, .shareProgress) }
        guard local.startOffset == start.offset, local.deliveryCompleteCount <= 0 else {
            return start
        }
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
