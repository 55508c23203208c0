import KafkaConfig
import KafkaWire

/// The recent durations of one kind of operation, such as the syncs of a directory (ADR 72). All
/// times are monotonic ms.
struct DelayTrend {
    /// How many times longer than its peers a replica must take to be *far slower*.
    static let factor: Int64 = 8
    /// How long slowness must last before it has consequences.
    static let persistenceMs: Int64 = 5000
    /// How long a measurement describes the present.
    static let expiryMs: Int64 = 15_000
    private static let sampleCount = 5

    private var samples: [Int64] = []
    private var lastSample: Int64?

    /// The median of the last five samples, of which missing ones count as 0.
    var medianMs: Int64 { samples.sorted(by: >).dropFirst(Self.sampleCount / 2).first ?? 0 }
    /// The last sample, or 0.
    var latestMs: Int64 { samples.last ?? 0 }

    /// Adds a sample. A very long one counts twice, because such samples are rare.
    mutating func add(_ ms: Int64, now: Int64) {
        samples += repeatElement(ms, count: ms >= SyncMonitor.slowMs ? 2 : 1)
        samples.removeFirst(max(0, samples.count - Self.sampleCount))
        lastSample = now
    }

    /// Returns whether a sample has been added within the last `ms`.
    func hasSample(within ms: Int64 = expiryMs, now: Int64) -> Bool {
        lastSample.map { now - $0 < ms } == true
    }
}

/// The durations of the operations that have ended since they were last collected, in ms.
struct DelayTotals {
    private var count: Int64 = 0
    private var sumMs: Int64 = 0
    private(set) var longestMs: Int64 = 0

    var meanMs: Int64 { sumMs / max(1, count) }

    mutating func add(_ ms: Int64) {
        count = count + 1
        sumMs = sumMs + ms
        longestMs = max(longestMs, ms)
    }
}

/// `martlet.replica.slow.ms`.
struct SlownessLimit {
    /// The delay from which an operation is slow, in ms.
    let ms: Int64
    /// Whether slowness has consequences besides being reported.
    let isEnforced: Bool

    init(_ configs: some ConfigValues) {
        let value = configs.number(.martletReplicaSlowMs)
        ms = value > 0 ? value : SyncMonitor.slowMs
        isEnforced = value > 0 && !PlantedBug.ignoredSlowness.isPlanted
    }
}
