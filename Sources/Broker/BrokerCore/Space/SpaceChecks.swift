import BrokerMetrics
import KafkaReplication
import KafkaWire
import PartitionCells

extension BrokerLoop {
    /// Returns whether `bytes` may be appended to a partition, and counts them if so. Most calls
    /// only reduce the loop's allowance. The caller may hold the partition's lock.
    @inline(__always)
    func hasSpace(
        _ bytes: Int, in cell: PartitionCell, for use: @autoclosure () -> SpaceUse
    ) -> Bool {
        guard bytes < spaceAllowance else { return requestSpace(bytes, in: cell, for: use()) }
        spaceAllowance -= bytes
        return true
    }

    private func requestSpace(_ bytes: Int, in cell: PartitionCell, for use: SpaceUse) -> Bool {
        let space = view.directories.space
        let (fits, mustMeasure) = space.admit(
            bytes, in: cell.logDirectory, for: use, allowance: &spaceAllowance)
        if mustMeasure { inBackground({ _ in space.measure() }) { _, _ in } }
        return fits
    }

    /// Returns whether a follower may append `bytes`, and counts them if so.
    func hasSpace(toReplicate bytes: Int, in cell: PartitionCell) -> Bool {
        func use() -> SpaceUse {
            guard !view.isWithdrawn(cell) else { return .records }
            return cell.isInternal ? .internalRecords : .inSyncRecords
        }
        return hasSpace(bytes, in: cell, for: use())
    }
}

extension NodeMetrics {
    /// The state of each directory with respect to `martlet.disk.min.free.bytes`.
    func spaceFamilies() -> [MetricFamily] {
        let states = view.directories.space.all
        var labels = LabelTable()
        for state in states { labels.add([(label("logDirectory", "logdirectory"), state.path)]) }
        return [
            MetricFamily(
                MetricName("martlet_log_directory_full"), .gauge,
                "1 if the log directory rejects produce requests for lack of space, otherwise 0.",
                labels, states.map { $0.isFull ? 1 : 0 }),
            MetricFamily(
                MetricName("martlet_log_directory_min_free_bytes"), .gauge,
                "Free bytes below which the log directory rejects produce requests.", labels,
                states.map { Int($0.limit) }),
        ]
    }
}
