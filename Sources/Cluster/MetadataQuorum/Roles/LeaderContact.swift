import KafkaWire

/// When a member last had a response from a leader. It is kept across role changes.
struct LeaderContact {
    /// When the member was created.
    let openedAt: QuorumInstant
    /// When a leader last responded; `nil` before the first time.
    private(set) var last: QuorumInstant?
    /// When the member was last known to have all committed records, in milliseconds since 1970.
    private(set) var caughtUpMs: Int64 = 0

    init(openedAt: QuorumInstant) { self.openedAt = openedAt }

    /// The start of the current period without a response.
    var silentSince: QuorumInstant { last ?? openedAt }

    /// Records a successful fetch or heartbeat.
    mutating func responded(at now: ClockReading) { last = now.monotonicMs }

    /// Records that the leader has no committed record that the member lacks.
    mutating func caughtUp(at now: ClockReading) { caughtUpMs = now.wallMs }
}
