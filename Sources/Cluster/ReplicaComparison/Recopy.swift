import KafkaWire
import LogStorage
import NodeStatus

/// Repairs an outvoted replica: it leaves the ISR, sets aside its records from the first difference
/// on, and copies them again as a follower (ADR 73).
///
/// Unlike the repair of a segment, this also rebuilds the producer state and the transaction
/// indexes that the wrong records have led to.
final class Recopy {
    /// The interval between two steps, in ms.
    static let stepMs: Int64 = 250
    /// How long a stage may make no progress before it counts as blocked, in ms.
    static let stallMs: Int64 = 10_000

    private enum Stage: Equatable {
        case checkingSpace
        case leavingISR
        /// The log had this `truncationCount` when its truncation to `offset` was requested.
        case truncating(count: Int, offset: Offset)
        /// The leader may not know yet that the log ends at or below this offset.
        case fetching(from: Offset)
        case rejoining
    }

    /// Why the repair has made no progress for `stallMs`.
    private(set) var obstacle: String?
    private unowned let host: any ComparisonHost
    private let partition: ComparedPartition
    private let log: any ComparedLog
    /// The brokers on the larger side of every difference.
    private let sources: [BrokerID]
    /// The first offset to copy again.
    private let first: Offset
    private var stage = Stage.checkingSpace
    private var progress: (stage: Stage, logEnd: Offset, atNs: Int64)?
    private var spaceCheckedNs: Int64?

    /// - Parameter isWhole: whether to copy the whole log even if it was never compacted.
    init(
        _ verdict: ComparisonVerdict, log: any ComparedLog, isWhole: Bool, host: any ComparisonHost
    ) {
        partition = verdict.partition
        self.log = log
        self.host = host
        let winners = verdict.differences.map { $0.groups[0] }
        sources = (winners.first ?? []).filter { id in winners.allSatisfy { $0.contains(id) } }
        // A superseded record would return if the source has dropped the tombstone of its key.
        let isCompacted = log.wasCleaned || log.withLog { log, _ in log.config.compact } == true
        first = isWhole || isCompacted ? .zero : verdict.firstDifference ?? .zero
    }

    /// Whether the log may have been truncated.
    var hasStarted: Bool { ![.checkingSpace, .leavingISR].contains(stage) }

    /// Advances the repair. Returns `false` once it has ended.
    func step() -> Bool {
        let state = log.withLog { log, _ in
            // Remote records cannot be truncated.
            let offset = log.hasRemoteHead ? max(first, log.localStartOffset) : first
            return (offset: offset, end: log.logEndOffset, count: log.truncationCount)
        }
        guard let state, let own = host.replicas(of: partition)?.first(where: isOwn) else {
            cancel()
            return false
        }
        if progress?.stage != stage || stage == .rejoining && progress?.logEnd != state.end {
            progress = (stage, state.end, host.nowNs)
        }
        let isStalled = host.nowNs - (progress?.atNs ?? 0) >= Self.stallMs * 1_000_000
        var reason = "it does not catch up with its leader"
        switch stage {
        case .checkingSpace:
            checkSpace(from: state.offset)
            reason = "its log directory has no space for a second copy"
        case .leavingISR:
            host.setWithdrawn(true, of: partition)
            if host.requestTruncation(of: partition, to: state.offset, leaders: sources) {
                stage = .truncating(count: state.count, offset: state.offset)
            }
            reason =
                "it must leave the ISR, which needs min.insync.replicas without it, a leader that "
                + "has the right records, and a Martlet controller"
        case .truncating(let count, let offset):
            if state.count != count {
                stage = .fetching(from: offset)
            } else if isStalled {
                stage = .leavingISR
            }
        case .fetching(let offset) where state.end > offset:
            host.setWithdrawn(false, of: partition)
            stage = .rejoining
        case .fetching: break
        case .rejoining: if own.isInSync { return false }
        }
        obstacle = isStalled ? reason : nil
        return true
    }

    /// Lets the replica return to the ISR.
    func cancel() { host.setWithdrawn(false, of: partition) }

    private func isOwn(_ replica: ReplicaStanding) -> Bool { replica.broker == host.nodeID }

    private func checkSpace(from offset: Offset) {
        if let spaceCheckedNs, host.nowNs - spaceCheckedNs < Self.stallMs * 1_000_000 { return }
        spaceCheckedNs = host.nowNs
        let bytes = log.withLog { log, _ in log.sizeInBytes(from: offset) } ?? 0
        host.inBackground({ [log] in log.hasSpace(for: bytes) }) { [self] fits in
            if fits, stage == .checkingSpace { stage = .leavingISR }
        }
    }
}
