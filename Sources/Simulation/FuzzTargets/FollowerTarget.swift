import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage

/// Fuzz target for a follower replica whose leader may send anything.
let followerTargets = [FuzzTarget("follower", fuzzFollower)]

private let leader = BrokerID(2)

/// Applies leader responses to the replica, as a fetcher does. Each step is a kind byte followed by
/// offsets and records.
private func fuzzFollower(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let disk = disk([:])
    guard let log = try? open(disk) else {
        return require(false, "cannot open a log in an empty directory")
    }
    let epoch = LeaderEpoch(7)
    let replica = PartitionReplica(
        log: log, role: .follower(of: leader, epoch), highWatermark: .zero)
    var isCut = false
    for _ in 0..<24 where !input.isAtEnd {
        let kind = input.byte()
        isCut = isCut || 4...5 ~= kind & 7
        let before = replica.highWatermark
        switch kind & 7 {
        case 0...2: append(&input, kind, epoch, replica)
        case 3:
            _ = try? replica.learn(
                highWatermark: Offset(input.number()), logStartOffset: Offset(input.number()))
            require(replica.highWatermark >= before, "the high watermark decreased")
        case 4:
            let diverging = LeaderEpoch(Int32(truncatingIfNeeded: input.number()))
            cut(
                replica,
                at: replica.truncationOffset(
                    divergingEpoch: diverging, endOffset: Offset(input.number())))
        case 5: cut(replica, at: Offset(max(0, input.number())))
        case 6:
            // Restart the log at the leader's log start offset, clamped to 0 because no valid
            // response has a negative one.
            try? replica.truncateFullyAndStart(at: Offset(max(0, input.number())))
        default: try? replica.log.flush()
        }
        check(replica)
    }
    let start = replica.log.logStartOffset
    let end = replica.log.logEndOffset
    guard (try? replica.log.close(clean: true)) != nil else { return }
    guard let again = try? open(disk, from: start) else {
        return require(false, "cannot open a follower's log after a crash")
    }
    // A log that was truncated inside an offset gap ends before the gap after recovery.
    require(
        isCut ? again.logEndOffset <= end : again.logEndOffset == end,
        "the recovered log ends at \(again.logEndOffset), expected \(end)")
}

private func open(
    _ disk: MemoryFileSystem, from start: Offset = .zero
) throws(LogError) -> PartitionLog {
    var config = LogConfig()
    config.segmentBytes = 2048
    return try PartitionLog.open(
        directory: "/d", topicPartition: TopicPartition(topic: "t", partition: 0),
        topicID: KafkaUUID(high: 1, low: 2), config: config, fileSystem: disk,
        recoveryPoint: .zero, logStartOffset: start, cleanShutdown: false,
        now: 1_700_000_000_000)
}

private func append(
    _ input: inout FuzzInput, _ kind: UInt8, _ epoch: LeaderEpoch, _ replica: PartitionReplica
) {
    var batches = input.piece()
    if kind & 0x80 != 0 { repairBatches(&batches) }
    let end = replica.log.logEndOffset
    let start = replica.log.logStartOffset
    batches.withSpan { _ = try? replica.appendAsFollower($0, epoch: epoch) }
    // An append may lower the log end offset only if the log was empty: it then restarts at the
    // base offset of a batch that spans its start.
    require(
        replica.log.logEndOffset >= end || start == end, "an append shortened the log")
}

/// Truncates the replica as `FollowerTruncation` does.
private func cut(_ replica: PartitionReplica, at end: Offset) {
    guard (try? replica.prepareTruncation(to: end)) != nil else { return }
    let onDisk = replica.log.flushedOffset
    if var planned = try? replica.planSetAside(from: end) {
        guard (try? planned.copy()) != nil, (try? replica.truncate(planned)) != nil else { return }
    }
    guard (try? replica.truncate(to: end)) != nil else { return }
    // Check against the actual log end, which can be below the requested offset: truncating inside
    // a batch removes the whole batch.
    require(onDisk <= replica.log.logEndOffset, "truncated records are still counted as flushed")
}

private func check(_ replica: PartitionReplica) {
    let log = replica.log
    require(
        log.logStartOffset <= log.logEndOffset, "the log end offset is below the log start offset")
    require(
        log.flushedOffset <= log.logEndOffset, "the flushed offset is beyond the log end offset")
    require(
        log.logStartOffset...log.logEndOffset ~= replica.highWatermark,
        "the high watermark is outside of the log")
    require(
        replica.visibleEnd(readCommitted: true) <= replica.highWatermark,
        "uncommitted records are readable")
}
