import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// Applies the source's offsets of one round to this cluster's groups.
struct GroupWriter {
    let round: GroupRound
    let history: SharedHistory
    let memory: GroupMemory
    let context: LinkContext

    /// The maximum number of offsets in one operation of a coordinator.
    private static let maxOffsets = 2000

    func write(_ fetched: [GroupReader.Fetched], then: @escaping () -> Void) {
        memory.moves = memory.moves.filter { key, _ in
            round.stored[key.group.string]?[key.partition].map(round.isCommittedHere) == true
        }
        let all = fetched.flatMap { differences(of: $0.group, $0.found) }
        let topics = Set(all.map(\.source.partition.topic)).sorted().compactMap { round.topics[$0] }
        guard !topics.isEmpty else {
            memory.missing = []
            return then()
        }
        context.statuses(of: topics) { progress in
            history.confirm(all.filter { !isApplied($0, progress) }, progress) { confirmed in
                let due = holdBackNewDeletions(confirmed)
                let shares = ShareGroupWriter(round: round, memory: memory, context: context)
                reportSkippedRecords(due) {
                    commit(due.filter { !$0.difference.group.isShareGroup }) {
                        shares.write(due.filter(\.difference.group.isShareGroup), then: then)
                    }
                }
            }
        }
    }

    // MARK: Comparing

    /// Returns the positions that differ here, and all those of the `syncing` topics.
    private func differences(of group: SourceGroup, _ found: SourceOffsets) -> [OffsetDifference] {
        var known = (group.isShareGroup ? memory.shareOffsets : round.stored)[group.id] ?? [:]
        var differences: [OffsetDifference] = []
        for var offset in found.offsets {
            let name = offset.partition
            let local = known.removeValue(forKey: name)
            guard let topic = round.topics[name.topic], topic.image[name.partition] != nil else {
                continue
            }
            offset.origin = topic.state.generation
            if let local, round.isCommittedHere(local) {
                let first = memory.moves[.init(offset)] ?? offset.offset
                memory.moves[.init(offset)] = first
                if first != offset.offset, local.offset > offset.offset {
                    round.omit(offset, .usedInBoth)
                }
                if local.offset >= offset.offset { continue }
            }
            guard local != offset || topic.state.phase == .syncing else { continue }
            differences.append(.init(group: group, source: offset, lag: found.lags[name]))
        }
        if PlantedBug.linkKeptOffset.isPlanted { return differences }
        for name in found.pending { known[name] = nil }
        for offset in known.values where context.settings.isReverse && round.isInherited(offset) {
            round.omit(offset, .onlyHere)
        }
        for var offset in known.values.filter(round.isCopied).sorted(by: {
            $0.partition < $1.partition
        }) {
            offset.offset = -1
            differences.append(.init(group: group, source: offset))
        }
        return differences
    }

    /// Returns whether the group already has the offset, as far as the copy reaches.
    private func isApplied(_ difference: OffsetDifference, _ progress: LinkProgress) -> Bool {
        let source = difference.source
        guard !difference.group.isShareGroup, let topic = round.topics[source.partition.topic],
            let log = progress.status(of: source.partition.partition, in: topic),
            log.isSettled || topic.state.phase != .syncing, source.offset >= log.logStartOffset
        else { return false }
        return source.clamped(to: log) == round.stored(source)
    }

    /// A deletion needs two successive rounds, because a coordinator may delete the offsets of a
    /// topic just before its broker reports that the topic is gone.
    private func holdBackNewDeletions(_ all: [SharedHistory.Confirmed]) -> [SharedHistory.Confirmed]
    {
        let earlier = memory.missing
        memory.missing = []
        return all.filter { confirmed in
            let source = confirmed.difference.source
            guard source.offset < 0 else { return true }
            memory.missing.insert(.init(source))
            if earlier.contains(.init(source)) { return true }
            round.postpone(source)
            return false
        }
    }

    /// Omits the groups whose offsets are in the source's log, but before the start of the copy.
    private func reportSkippedRecords(_ all: [SharedHistory.Confirmed], then: @escaping () -> Void)
    {
        let moved = all.filter { difference, log, _ in
            difference.source.offset >= 0 && difference.source.offset < log.logStartOffset
        }
        let leaders = Dictionary(moved.map { ($0.log.partition, $0.leader) }) { $1 }
        history.client.offsets(of: leaders, at: SpecialTimestamp.earliest.rawValue) { starts in
            for (difference, log, _) in moved {
                switch starts[log.partition] {
                case .success(let start)?:
                    if start < log.logStartOffset { round.omit(difference.source, .skippedRecords) }
                case .failure(let failure)?: round.fail(failure)
                case nil: round.fail(nil)
                }
            }
            then()
        }
    }

    // MARK: Committing

    private func commit(_ all: [SharedHistory.Confirmed], then: @escaping () -> Void) {
        let count = Int32(max(1, context.groupShardCount))
        var shards: [Int32: [CopiedOffset]] = [:]
        for (difference, log, _) in all {
            let source = difference.source
            let stored = round.stored(source)
            let copy = source.offset < 0 ? source : source.clamped(to: log)
            if let stored, round.isCommittedHere(stored) {
                round.omit(source, .committedInBoth)
            } else if copy != stored {
                let shard = CoordinatorPartition.of(source.group, partitions: count)
                shards[shard, default: []].append(copy)
            }
        }
        let batches = shards.sorted { $0.key < $1.key }.flatMap { shard, offsets in
            offsets.chunks(of: Self.maxOffsets).map { (shard: shard, offsets: $0) }
        }
        gather(batches, limit: 16) { (batch, done: @escaping (()) -> Void) in
            commit(batch.offsets, inShard: batch.shard) { done(()) }
        } then: { _ in
            then()
        }
    }

    private func commit(_ all: [CopiedOffset], inShard shard: Int32, then: @escaping () -> Void) {
        let copies = round.current(all, in: context)
        context.host.withGroups(inShard: shard) { machine, now in
            if PlantedBug.linkOverwrittenCommit.isPlanted {
                _ = machine.commit(copies.filter { $0.offset >= 0 }, now)
            }
            return machine.copy(copies, now)
        } then: { obstacles in
            if obstacles == nil { round.fail(nil) }
            for case (let copy, let obstacle?) in zip(copies, obstacles ?? []) {
                round.report(obstacle, to: copy)
            }
            then()
        }
    }
}

extension GroupRound {
    /// Returns the offsets whose topics have not changed their phase, and postpones the others.
    func current(_ offsets: [CopiedOffset], in context: LinkContext) -> [CopiedOffset] {
        let states = context.states
        return offsets.filter { offset in
            let name = offset.partition.topic
            if states[name]?.revision == topics[name]?.state.revision { return true }
            postpone(offset)
            return false
        }
    }

    /// Records why this cluster has not taken an offset.
    func report(_ obstacle: CopyObstacle, to copy: CopiedOffset) {
        let differs = stored(copy)?.offset != copy.offset
        switch obstacle {
        // The next round compares the new offset with the source's.
        case .committedHere: postpone(copy)
        case .transaction: if differs { omit(copy, .transactionHere) }
        case .members: if differs { omit(copy, .membersHere) }
        case .rejected(let error) where error.isRetriable: fail(nil)
        case .rejected(let error):
            let remedy =
                switch error {
                case .offsetMetadataTooLarge: " Raise offset.metadata.max.bytes in this cluster."
                case .groupIDNotFound: " Delete the group of another type that has its ID here."
                default: ""
                }
            let message = "The group's offsets are not copied: \(error.name).\(remedy)"
            omit(copy, .rejected(.conflict, message: message))
        }
    }
}

extension CopiedOffset {
    /// Returns the offset within a log's committed records. Consumers hang on a leader epoch that
    /// the partition has not reached, and the epoch of a moved offset belongs to another record.
    func clamped(to log: PartitionLinkStatus) -> CopiedOffset {
        if PlantedBug.linkUnclampedOffset.isPlanted { return self }
        var clamped = self
        clamped.offset = min(max(offset, log.logStartOffset), log.highWatermark)
        if clamped.offset != offset || leaderEpoch > log.leaderEpoch { clamped.leaderEpoch = -1 }
        return clamped
    }
}
