/// Identifies a member on one node for as long as it has a share session; never reused.
public typealias ShareMemberID = Int64

/// Consecutive unfinished offsets with the same delivery state.
struct RecordRun: Equatable {
    /// The in-memory states, which refine Kafka's Available, Acquired and Archiving.
    enum State: UInt8 {
        /// Available now.
        case ready
        /// Available from `timeMs`.
        case waiting
        /// Available once the previous record with the same key is finished, and from `timeMs`.
        case blocked
        /// Locked by `holder` until `timeMs`.
        case acquired
        /// Acknowledged, and acquired again if the state write fails.
        case acknowledging
        /// Never delivered again; the state write is repeated until it succeeds.
        case finishing
        /// Stored as Archiving, and still to be written to the dead-letter topic.
        case archiving
        /// Acknowledged or Archived. A table removes such runs.
        case finished
    }

    /// A set of states.
    struct States: ExpressibleByArrayLiteral {
        private(set) var bits: UInt8 = 0

        init(arrayLiteral states: State...) {
            for state in states { bits |= 1 << state.rawValue }
        }
        private init(bits: UInt8) { self.bits = bits }

        func contains(_ state: State) -> Bool { bits & (1 << state.rawValue) != 0 }

        /// Returns the set of one state, without the allocation of an array literal.
        static func only(_ state: State) -> States { States(bits: 1 << state.rawValue) }
        static let all = States(bits: .max)
        static let available: States = [.ready, .waiting, .blocked]
        static let deliverable: States = [.ready, .waiting, .blocked, .acquired, .acknowledging]
        static let beingWritten: States = [.acknowledging, .finishing]
    }

    var start: Int64
    /// The offset after the last one.
    var end: Int64
    /// A monotonic time in ms whose meaning depends on `state`; otherwise 0.
    var timeMs: Int64 = 0
    var holder: ShareMemberID = 0
    /// Identifies the records that were first acquired together, Kafka's in-flight batch; 0 before
    /// that. They are redelivered together until they become suspect.
    var cohort: UInt32 = 0
    var cohortSize: Int32 = 0
    var deliveryCount: Int16 = 0
    var state = State.ready
    /// Whether a member rejected the records, as opposed to exhausting their deliveries.
    var isRejected = false

    var count: Int64 { end - start }
    var offsets: Range<Int64> { start..<end }

    /// Whether the state changes at `timeMs`.
    var hasTimer: Bool { state == .waiting || state == .acquired }

    /// Returns whether `next` directly follows this run and differs only in its offsets.
    func isContinued(by next: RecordRun) -> Bool {
        end == next.start && state == next.state && timeMs == next.timeMs && holder == next.holder
            && cohort == next.cohort && deliveryCount == next.deliveryCount
            && isRejected == next.isRejected
    }

    /// Makes the records available from `dueMs`, or immediately if that is 0.
    mutating func makeAvailable(from dueMs: Int64) {
        state = dueMs == 0 ? .ready : .waiting
        timeMs = dueMs
        holder = 0
        isRejected = false
    }
}
