import BrokerMetrics
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Counts an event loop's produce and fetch traffic, both in total and per partition (under the
/// partition's lock).
struct TrafficCounter {
    /// The traffic of all partitions. It never decreases, even when partitions are removed.
    private(set) var total = Traffic()

    private var internalAppends = 0

    /// A number that changes with every append.
    var appendMark: Int { total.bytesIn &+ total.replicationBytesIn &+ internalAppends }

    /// Counts an append of records that the broker itself has written.
    mutating func countInternalAppend() { internalAppends &+= 1 }

    /// Counts the bytes that a follower has fetched from its leader.
    mutating func countReplicated(bytes: Int) { total.replicationBytesIn += bytes }

    /// Counts a client batch that was appended or was a duplicate.
    mutating func countProduced(_ info: AppendInfo, bytes: Int, in cell: PartitionCell) {
        let messages =
            info.isDuplicate ? 0 : Int(info.lastOffset.rawValue - info.baseOffset.rawValue) + 1
        let bytes = info.isDuplicate ? 0 : bytes
        cell.traffic.produced(messages: messages, bytes: bytes)
        total.produced(messages: messages, bytes: bytes)
    }

    /// Counts a rejected append. The caller must not hold the lock of `cell`.
    mutating func countFailedProduce(in cell: PartitionCell?) {
        total.produceRequests += 1
        total.failedProduceRequests += 1
        cell?.locked { _ in
            cell?.traffic.produceRequests += 1
            cell?.traffic.failedProduceRequests += 1
        }
    }

    /// Counts a fetch from a partition. The caller holds the lock of `cell`.
    mutating func countFetchRequest(in cell: PartitionCell) {
        cell.traffic.fetchRequests += 1
        total.fetchRequests += 1
    }

    /// Counts a failed fetch from a partition. The caller must hold no partition lock.
    mutating func countFailedFetch(in cell: PartitionCell?) {
        total.failedFetchRequests += 1
        guard let cell else { return }
        cell.locked { _ in cell.traffic.failedFetchRequests += 1 }
    }

    /// Counts the record bytes of one partition in a ShareFetch response. The caller must hold no
    /// partition lock.
    mutating func countSent(bytes: Int, from cell: PartitionCell) {
        total.bytesOut += bytes
        cell.locked { _ in cell.traffic.bytesOut += bytes }
    }

    /// Counts the record bytes of a Fetch response that is about to be sent. The caller must hold
    /// no partition lock.
    mutating func countSent(_ findings: FetchResults, toFollower: Bool) {
        let bytes = findings.bytes
        guard bytes > 0 else { return }
        guard !toFollower else {
            total.replicationBytesOut += bytes
            return
        }
        total.bytesOut += bytes
        for records in findings.served {
            guard let cell = records.cell else { continue }
            cell.locked { _ in cell.traffic.bytesOut += records.byteCount }
        }
    }
}
