import ClusterBalancer
import ClusterController
import KafkaConfig
import KafkaReplication
import LogStorage
import NodeStatus
import PartitionCells

/// The balancer's state in one view. A view has none while the balancer is off and has no state.
struct BalancerView: Sendable {
    let board: BalancerBoard
    /// The partitions of the stored moves.
    let moving: [BalancedPartition]
    let incoming: IncomingMoves?

    var hasMoves: Bool { !moving.isEmpty }

    init?(_ controller: Controller, board: () -> BalancerBoard) {
        let state = BalancerState(controller.image)
        guard state != nil || BalancerSettings(controller).mode != .off else { return nil }
        self.board = board()
        moving = state?.moves.map(\.partition) ?? []
        incoming = state.flatMap { IncomingMoves($0, on: controller.settings.nodeID) }
    }
}

/// The balancer's values that all threads of a node share.
final class BalancerBoard: @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.
    private let lock: any PartitionLock
    private var published: BalancerStatus?
    private var delays = ProduceDelays()
    private var sessionEnd = Int64.max
    /// Limits the bytes that this broker fetches for the balancer's moves.
    let throttle: RateBucket

    init(makeLock: () -> any PartitionLock) {
        lock = makeLock()
        // A short burst delays few syncs.
        throttle = RateBucket(lock: makeLock(), seconds: 0.1)
    }

    /// The status of the last round; `nil` unless this broker decides.
    var status: BalancerStatus? {
        get { lock.locked { published } }
        set { lock.locked { published = newValue } }
    }

    /// See `BrokerHeartbeats.sessionEndMs`.
    var sessionEndMs: Int64 {
        get { lock.locked { sessionEnd } }
        set { lock.locked { sessionEnd = newValue } }
    }

    /// See `ProduceDelays.add`.
    func add(_ requests: Int, _ ms: Double, _ duringMoves: Bool, _ now: Int64) {
        lock.locked { delays.add(requests: requests, ms: ms, duringMoves: duringMoves, now: now) }
    }

    /// See `ProduceDelays.slowedMicros`.
    func slowedMicros(now: Int64) -> Int64? { lock.locked { delays.slowedMicros(now: now) } }
}

extension BrokerView {
    /// Returns the balancer's status without `drainedBrokers`; `nil` unless this broker runs it.
    package func balancerStatus(nowMs: Int64) -> BalancerStatus? {
        guard image.balancingBroker == settings.nodeID.rawValue, !settings.isIsolated else {
            return nil
        }
        var status = balancer?.board.status
        // Without a controller, the metadata of the last round may be outdated.
        if nowMs >= balancer?.board.sessionEndMs ?? .max, status?.activity != .paused {
            status?.blockWithoutController()
        }
        return status
    }

    /// Returns this broker's report to the balancer. It blocks, because it measures the disks.
    func load(_ scope: BrokerLoad.Scope, nowMs: Int64) -> BrokerLoad {
        var load = BrokerLoad()
        load.slowedMicros = balancer?.board.slowedMicros(now: nowMs)
        load.hasWrongStore = tieringMetrics?.hasWrongStore == true
        for status in directories.statuses() where status.totalBytes > 0 {
            guard let id = directoryIDs[status.path] else { continue }
            load.directories.append(
                .init(
                    id: id, totalBytes: status.totalBytes, usableBytes: max(0, status.usableBytes),
                    isCordoned: status.isCordoned))
        }
        func add(_ cell: PartitionCell, onlyIfLed: Bool) {
            cell.locked { replica in
                guard !onlyIfLed || replica.leaderEpoch != nil else { return }
                load.replicas[BalancedPartition(cell)] = .init(
                    size: Int64(replica.log.sizeInBytes), bytesIn: Int64(replica.log.appendedBytes),
                    bytesOut: Int64(cell.traffic.bytesOut))
            }
        }
        if scope == .all { for cell in allCellsByID { add(cell, onlyIfLed: true) } }
        for id in balancer?.moving ?? [] {
            guard let cell = topic(id: id.topicID, name: "", version: .max)?[id.index] else {
                continue
            }
            add(cell, onlyIfLed: false)
        }
        for repair in damage?.repairs ?? [] {
            load.damaged.insert(.init(topicID: repair.topicID, index: repair.partition.partition))
        }
        for verdict in scrub?.comparisons?.status.findings.sorted ?? []
        where verdict.firstDifference != nil {
            let partition = verdict.partition
            load.damaged.insert(.init(topicID: partition.topicID, index: partition.name.partition))
        }
        return load
    }
}

extension BalancedPartition {
    init(_ cell: PartitionCell) {
        self.init(topicID: cell.topicID, index: cell.topicPartition.partition)
    }
}
