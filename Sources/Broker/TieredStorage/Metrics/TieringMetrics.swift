import KafkaWire
import NodeStatus
import PartitionCells

/// The metrics of a node's tiered storage. Any thread may update them.
package final class TieringMetrics: @unchecked Sendable {
    // Sendable: `values` is accessed only with `lock` held.

    /// The counters of a topic, named as in Kafka's `BrokerTopicMetrics`. Requests are counted for
    /// each segment or read, not for each request to the store.
    package enum Counter: String, CaseIterable, Sendable {
        case copyBytes = "RemoteCopyBytesPerSec"
        case copyRequests = "RemoteCopyRequestsPerSec"
        case copyErrors = "RemoteCopyErrorsPerSec"
        case fetchBytes = "RemoteFetchBytesPerSec"
        case fetchRequests = "RemoteFetchRequestsPerSec"
        case fetchErrors = "RemoteFetchErrorsPerSec"
        case deleteRequests = "RemoteDeleteRequestsPerSec"
        case deleteErrors = "RemoteDeleteErrorsPerSec"
        /// A follower restarts its log from a remote segment's epochs and producer state.
        case buildAuxStateRequests = "BuildRemoteLogAuxStateRequestsPerSec"
        case buildAuxStateErrors = "BuildRemoteLogAuxStateErrorsPerSec"
    }

    /// The state of a partition that this node leads.
    package struct Partition: Equatable, Sendable {
        /// The closed segments that are not uploaded.
        package var copyLagBytes = 0
        package var copyLagSegments = 0
        /// Since when an upload has been due, in ms since 1970; `nil` if none is.
        package var copyDueSinceMs: Int64?
        /// The expired segments that are still in the store.
        package var deleteLagBytes = 0
        package var deleteLagSegments = 0
        /// The segments in the catalog.
        package var remoteBytes = 0
        package var remoteSegments = 0
        /// The error that stops the uploads until an operator acts, with its remedy.
        package var problem: String?

        package init() {}
    }

    /// A duration that is measured repeatedly.
    package enum Timer: CaseIterable, Sendable {
        /// One download.
        case download
        /// One wait for the copy quota or the fetch quota.
        case copyThrottle, fetchThrottle
    }

    /// A kind of request that can time out while it waits for the store.
    package enum Wait: CaseIterable, Sendable { case fetch, listOffsets }

    /// The occupancy of the upload or download slots.
    struct Slots {
        var running = 0
        var limit = 1
        var queued = 0
    }

    /// The measurements of one `Timer`.
    struct Times {
        var count = 0
        var totalMs: Int64 = 0
        /// The latest measurements, with the time at which each was taken.
        var recent: [(atMs: Int64, ms: Int64)] = []
    }

    struct Values {
        var totals: [Counter: Int] = [:]
        var topics: [String: [Counter: Int]] = [:]
        var partitions: [TopicPartition: Partition] = [:]
        var times: [Timer: Times] = [:]
        var expired: [Wait: Int] = [:]
        var uploads = Slots()
        var downloads = Slots()
        var recoveryPoint: RecoveryPoints.Report?
        var hasWrongStore = false
    }

    /// The number of measurements kept for each timer's quantiles.
    private static let recentLimit = 1024
    private let lock: any PartitionLock
    private var values = Values()

    package init(lock: any PartitionLock) { self.lock = lock }

    private func update(_ change: (inout Values) -> Void) {
        lock.enter()
        defer { lock.leave() }
        change(&values)
    }

    /// Increments a topic's counter.
    package func count(_ counter: Counter, topic: String, by amount: Int = 1) {
        update {
            $0.totals[counter, default: 0] += amount
            $0.topics[topic, default: [:]][counter, default: 0] += amount
        }
    }

    /// Sets a partition's gauges. Pass `nil` once this node no longer leads it.
    package func set(_ state: Partition?, of partition: TopicPartition) {
        update { $0.partitions[partition] = state }
    }

    /// Sets the status of the recovery points. Pass `nil` unless this node takes them.
    func set(recoveryPoint: RecoveryPoints.Report?) { update { $0.recoveryPoint = recoveryPoint } }

    /// Whether the last check found that this node's store is not the cluster's.
    package internal(set) var hasWrongStore: Bool {
        get { snapshot.hasWrongStore }
        set { update { $0.hasWrongStore = newValue } }
    }

    /// Records a duration in ms.
    ///
    /// - Parameter now: milliseconds since 1970.
    package func record(_ timer: Timer, ms: Int64, now: Int64) {
        update { values in
            var times = values.times.removeValue(forKey: timer) ?? Times()
            if times.recent.count < Self.recentLimit {
                times.recent.append((now, ms))
            } else {
                times.recent[times.count % Self.recentLimit] = (now, ms)
            }
            times.count += 1
            times.totalMs = times.totalMs.saturatingSum(ms)
            values.times[timer] = times
        }
    }

    /// Counts a request that timed out while it waited for the store.
    package func countExpired(_ wait: Wait) { update { $0.expired[wait, default: 0] += 1 } }

    /// Sets the number of uploads in progress, and their limit.
    package func setUploads(running: Int, limit: Int) {
        update { $0.uploads = Slots(running: running, limit: limit) }
    }

    /// Sets the number of downloads in progress, their limit, and the number that are waiting.
    package func setDownloads(running: Int, limit: Int, queued: Int) {
        update { $0.downloads = Slots(running: running, limit: limit, queued: queued) }
    }

    /// Returns the current values.
    var snapshot: Values {
        lock.enter()
        defer { lock.leave() }
        return values
    }

    /// Returns the status of the recovery points at a monotonic time in ms, or `nil` unless this
    /// node takes them.
    package func recoveryPoint(atMs nowMs: Int64) -> RecoveryPointStatus? {
        snapshot.recoveryPoint?.at(nowMs)
    }

    /// Removes the counters of a deleted topic. The totals keep them.
    package func remove(topic: String) { update { $0.topics[topic] = nil } }
}
