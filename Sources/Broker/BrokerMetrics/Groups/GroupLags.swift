import KafkaCoordinators
import KafkaWire

/// The logs whose end offsets determine the lag of groups.
package protocol ConsumedLogs {
    /// Returns the high watermark of a local replica, and whether it has uncommitted records; `nil`
    /// if this node has no replica in service.
    func localEnd(of partition: TopicPartition) -> (offset: Int64, isAdvancing: Bool)?
    /// Returns the leader of a partition; `nil` if the partition does not exist.
    func leader(of partition: TopicPartition) -> BrokerID?
    /// Returns a record's timestamp from the local replica, which may read the disk; `nil` if it is
    /// unknown.
    func localTimestamp(at offset: Offset, in partition: TopicPartition) -> Int64?
}

/// A request for the end offsets of partitions that another broker leads.
package struct EndOffsetQuery: Sendable {
    /// The maximum number of partitions in one query, which bounds a step of the event loops that
    /// send and serve it.
    static let maxPartitions = 1_000

    package let broker: BrokerID
    package let partitions: [TopicPartition]
}

/// Tracks the lag of groups, in records and in time, while the values are in demand.
///
/// Only a scrape reads the groups: it calls `watch`, and then `lags`. Between scrapes, `sample`
/// records the end offsets of the watched partitions, so that the time lag does not depend on
/// producers' clocks. It is needed only while logs change. For records written before the first
/// sample, the record timestamps in the log are used.
///
/// The end offset of a partition without a local replica is requested from its leader: by each
/// scrape, and by `sample` until it has not changed for `remoteActivityMs`. Its earlier records are
/// only known to be older than the first sample.
///
/// Not thread-safe.
package final class GroupLags {
    /// The maximum time from a change of a local log to the next call of `sample`, in ms.
    package static let sampleIntervalMs: Int64 = 1_000
    /// How long a remote partition is sampled after its last change, in ms.
    static let remoteActivityMs: Int64 = 60_000

    private struct Watched {
        var timeline = OffsetTimeline()
        /// Until when `sample` queries the partition's leader (monotonic ms).
        var activeUntilMs = Int64.min
    }

    private struct Record: Hashable {
        let partition: TopicPartition
        let offset: Int64
    }

    private var watched: [TopicPartition: Watched] = [:]
    /// The timestamps that the last scrape needed from the logs.
    private var timestamps: [Record: Int64] = [:]

    package init() {}

    // MARK: Sampling

    /// Watches exactly the partitions that `groups` read, and samples the local ones. Returns the
    /// queries for all others.
    ///
    /// - Parameter wasSampling: whether `sample` has followed every change of a local log since the
    ///   previous call.
    package func watch(
        _ groups: [GroupMetrics], in logs: some ConsumedLogs, wasSampling: Bool, now: ClockReading
    ) -> [EndOffsetQuery] {
        var current: [TopicPartition: Watched] = [:]
        for group in groups {
            for position in group.positions where current.index(forKey: position.partition) == nil {
                current[position.partition] = watched[position.partition] ?? Watched()
            }
        }
        watched = consume current
        var remote: [TopicPartition] = []
        forEachIndex { index in
            guard let end = logs.localEnd(of: watched.keys[index]) else {
                return remote.append(watched.keys[index])
            }
            note(local: end.offset, at: index, wasSampling: wasSampling, now)
        }
        return Self.queries(for: remote, in: logs)
    }

    /// Samples the watched local partitions. Returns the queries for the remote ones that have
    /// changed recently, and whether another call is needed even if no local log changes.
    package func sample(
        _ logs: some ConsumedLogs, now: ClockReading
    ) -> (queries: [EndOffsetQuery], hasMore: Bool) {
        var remote: [TopicPartition] = []
        var isAdvancing = false
        forEachIndex { index in
            if let end = logs.localEnd(of: watched.keys[index]) {
                isAdvancing = isAdvancing || end.isAdvancing
                guard end.offset != watched.values[index].timeline.end else { return }
                note(local: end.offset, at: index, wasSampling: true, now)
            } else if now.monotonicMs < watched.values[index].activeUntilMs {
                remote.append(watched.keys[index])
            }
        }
        return (Self.queries(for: remote, in: logs), isAdvancing || !remote.isEmpty)
    }

    /// Iterates without `indices`, whose reference to the storage would make a mutation copy it.
    private func forEachIndex(_ body: ([TopicPartition: Watched].Index) -> Void) {
        var index = watched.startIndex
        while index != watched.endIndex {
            body(index)
            index = watched.index(after: index)
        }
    }

    private func note(
        local end: Int64, at index: [TopicPartition: Watched].Index, wasSampling: Bool,
        _ now: ClockReading
    ) {
        if wasSampling {
            // An earlier change would have been sampled already.
            watched.values[index].timeline.extend(
                to: now.wallMs - Self.sampleIntervalMs, minGapMs: Self.sampleIntervalMs)
        }
        watched.values[index].timeline.note(end: end, wallMs: now.wallMs)
    }

    /// Records the response to a query, which arrived at `now`.
    package func note(remote ends: [TopicPartition: Int64], now: ClockReading) {
        for (partition, end) in ends {
            guard let index = watched.index(forKey: partition) else { continue }
            if let previous = watched.values[index].timeline.end, previous != end {
                watched.values[index].activeUntilMs = now.monotonicMs + Self.remoteActivityMs
            }
            watched.values[index].timeline.note(end: end, wallMs: now.wallMs)
        }
    }

    private static func queries(
        for partitions: [TopicPartition], in logs: some ConsumedLogs
    ) -> [EndOffsetQuery] {
        var byLeader: [BrokerID: [TopicPartition]] = [:]
        for partition in partitions.sorted() {
            if let leader = logs.leader(of: partition) {
                byLeader[leader, default: []].append(partition)
            }
        }
        return byLeader.sorted { $0.key < $1.key }.flatMap { broker, led in
            stride(from: 0, to: led.count, by: EndOffsetQuery.maxPartitions).map { start in
                EndOffsetQuery(
                    broker: broker,
                    partitions: Array(led[start...].prefix(EndOffsetQuery.maxPartitions)))
            }
        }
    }

    // MARK: Results

    /// Returns when an offset first became readable by consumers, in milliseconds since 1970, or
    /// `nil` if the log was not being sampled then.
    package func readableSince(_ offset: Int64, in partition: TopicPartition) -> Int64? {
        watched[partition]?.timeline.writeTime(of: offset)
    }

    /// Returns the lags of the groups that were passed to `watch`, in their order.
    package func lags(
        of groups: [GroupMetrics], in logs: some ConsumedLogs, _ detail: MetricsDetail,
        now: ClockReading
    ) -> [GroupLag] {
        var used: [Record: Int64] = [:]
        defer { timestamps = used }
        return groups.map { group in
            var lag = GroupLag(group, detail)
            for committed in group.positions {
                var position = position(of: committed, now) { record in
                    let time =
                        used[record] ?? timestamps[record]
                        ?? logs.localTimestamp(at: Offset(record.offset), in: record.partition)
                    used[record] = time
                    return time
                }
                // A partition that no longer exists has no lag.
                if !position.isKnown, logs.leader(of: committed.partition) == nil {
                    position.isKnown = true
                }
                lag.add(position, detail)
            }
            return lag
        }
    }

    private func position(
        of committed: GroupMetrics.Position, _ now: ClockReading, timestamp: (Record) -> Int64?
    ) -> GroupLag.Position {
        let partition = committed.partition
        var position = GroupLag.Position(partition: partition, offset: committed.offset)
        guard let timeline = watched[partition]?.timeline, let end = timeline.end else {
            position.isKnown = false
            return position
        }
        guard end > committed.offset else { return position }
        position.lag = max(
            0, end.saturatingDifference(committed.offset).saturatingDifference(committed.finished))
        if position.lag == 0 { return position }
        let written =
            timeline.writeTime(of: committed.offset)
            ?? timestamp(Record(partition: partition, offset: committed.offset)) ?? timeline.begin
        position.lagMs = max(0, now.wallMs - (written ?? now.wallMs))
        return position
    }
}
