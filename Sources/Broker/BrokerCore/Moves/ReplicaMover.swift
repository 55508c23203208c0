import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Advances replica moves between log directories, one bounded round at a time.
///
/// A round runs on an I/O thread; rounds do not overlap. The combined copy rate of all moves is
/// limited by `replica.alter.log.dirs.io.max.bytes.per.second`.
public final class ReplicaMover: @unchecked Sendable {
    // Sendable: the owner starts a round only once the one before has returned.
    private let environment: NodeEnvironment
    private var throttle = MoveThrottle()

    /// The maximum bytes that one round copies, over all moves.
    static let bytesPerRound = 64 << 20
    /// The maximum number of consecutive steps of one move before the next move runs.
    static let maxConsecutiveSteps = 16
    /// The copy is flushed after this many bytes, so that a restart need not copy from the
    /// beginning.
    static let bytesPerFlush = 64 << 20

    public init(environment: NodeEnvironment) { self.environment = environment }

    /// Whether a move between log directories is in progress or a discarded copy awaits deletion.
    public func hasWork(_ view: BrokerView) -> Bool { view.directories.moves.hasWork }

    /// Advances every move until all are waiting or the round's byte limit is reached.
    public func round(_ view: BrokerView, now: ClockReading) -> MaintenanceOutcome {
        var outcome = MaintenanceOutcome()
        let moves = view.directories.moves
        throttle.begin(
            rate: view.controller.brokerConfigs.number(.replicaAlterLogDirsIOMaxBytesPerSecond),
            now: now.monotonicNs)
        var copied = 0
        var waiting = moves.all
        while !waiting.isEmpty, copied < Self.bytesPerRound {
            waiting = waiting.filter { move in
                let step = MoveStep(
                    move: move, view: view, environment: environment, now: now.wallMs)
                for _ in 0..<Self.maxConsecutiveSteps {
                    guard throttle.isOpen, let bytes = step.run(&outcome) else { return false }
                    copied += bytes
                    throttle.spend(bytes)
                }
                return true
            }
        }
        outcome.directories += moves.takeDiscarded()
        return outcome
    }
}

/// A token bucket that limits the copy rate in bytes per second.
struct MoveThrottle {
    private var rate: Int64 = .max
    private var balance: Int64 = 0
    private var last: Int64?

    /// Whether the copy rate limit currently allows more bytes to be copied.
    var isOpen: Bool { rate == .max || balance > 0 }

    /// Refills the bucket at the current rate (`.max` for no limit). It holds at most one second's
    /// worth of bytes.
    mutating func begin(rate: Int64, now: Int64) {
        self.rate = rate
        guard rate < .max else {
            last = nil
            return
        }
        guard let last else {
            self.last = now
            balance = rate
            return
        }
        let elapsed = Double(max(0, now - last)) / 1e9
        let earned = (elapsed * Double(rate)).rounded(.down)
        self.last = now
        balance = Int64(min(Double(balance) + earned, Double(rate)))
    }

    mutating func spend(_ bytes: Int) {
        guard rate < .max else { return }
        balance -= Int64(bytes)
    }
}
