/// Decides whether rounds of segment syncs pause, so that the producers that one round has released
/// can fill the next (ADR 93). Times are monotonic, in ns.
///
/// Without a pause, two rounds share the bytes that producers keep in flight, and each syncs most
/// partitions. A pause halves the requests to the disk, but leaves it idle. Which is better depends
/// on the disk, so both are measured.
struct RoundGathering {
    /// From this many bytes for each segment, a cloud volume's bandwidth binds before its requests.
    private static let efficientBytes = 64 << 10
    private static let maxPauseNs: Int64 = 25_000_000
    /// One window in this many tries the choice that was slower.
    private static let windowsPerProbe = 16
    /// The first window is not measured, and the next two try both choices.
    private static let firstProbe = 2

    private var isPausing = true
    private var windows = 0
    /// The recent bytes per ns with and without pauses.
    private var pausedRate: Double?
    private var unpausedRate: Double?
    private var lastEnded: Int64?

    /// Returns how long the round after this one should wait: at most half of a cycle.
    mutating func pause(after round: DiskSaturation.Round) -> Int64 {
        let cycle = round.ended - (exchange(&lastEnded, with: round.ended) ?? round.began)
        guard isPausing, round.bytes < round.segments * Self.efficientBytes else { return 0 }
        return min(cycle / 2, Self.maxPauseNs)
    }

    /// Records the bytes per ns of a window, and chooses for the next.
    mutating func windowEnded(rate: Double) {
        windows += 1
        guard windows > 1 else { return }
        if isPausing {
            pausedRate = ((pausedRate ?? rate) + rate) / 2
        } else {
            unpausedRate = ((unpausedRate ?? rate) + rate) / 2
        }
        let isProbe = windows % Self.windowsPerProbe == Self.firstProbe
        isPausing = (pausedRate ?? 0 >= unpausedRate ?? 0) != isProbe
    }
}
