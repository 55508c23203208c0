/// Decides whether a disk lacks the bandwidth to write each batch twice, from the rounds of syncs
/// alone (ADR 93). Times are monotonic, in ns.
///
/// While the journal's commits are large, slow and back to back, syncing the segments is tried.
/// That continues for as long as it carries about as much as the journal did. It ends when the load
/// falls, or when the disk cannot serve a request for each partition.
package struct DiskSaturation {
    /// The thresholds. Tests and the simulator lower them.
    package struct Limits: Sendable {
        /// The period over which rounds are measured.
        package var windowNs: Int64 = 500_000_000
        /// The share of that period for which rounds must run.
        package var busyShare = 0.75
        /// From this duration and size, an average round is limited by bandwidth, not by latency.
        package var roundNs: Int64 = 8_000_000
        package var roundBytes = 512 << 10
        package init() {}
    }

    /// One round of syncs.
    struct Round {
        var began: Int64
        var ended: Int64
        /// The bytes that it made durable, and the part of them that the journal took.
        var bytes = 0
        var journaledBytes = 0
        /// The number of partitions whose segments it synced.
        var segments = 0
    }

    private enum State {
        /// With the rates of the latest consecutive windows that were saturated, in bytes per ns.
        case journaling(saturated: [Double])
        /// The credit is how far the load may still fall behind the journal's rate, in windows.
        case syncingSegments(journalRate: Double, since: Int64, credit: Double)
    }

    private struct Window {
        let began: Int64
        var rounds = 0
        var busyNs: Int64 = 0
        var bytes = 0
        var journaledBytes = 0
    }

    /// The first half of these windows is not measured: writeback has not caught up yet.
    private static let windowsBeforeTrial = 4
    /// This much credit also covers the first syncs, which write what the journal took before.
    private static let maxCredit = 2.0
    private static let rateShare = 0.9
    /// A trial that ends within this many windows has failed. The next one waits for twice as many
    /// windows as the last did, within this range.
    private static let trialWindows: Int64 = 20
    private static let backoffWindows: ClosedRange<Int64> = 20...640

    private let limits: Limits
    private var state = State.journaling(saturated: [])
    private var window: Window?
    private var backoff = backoffWindows.lowerBound
    private var nextTrial = Int64.min
    private var gathering = RoundGathering()

    init(_ limits: Limits) { self.limits = limits }

    /// Whether segments should be synced instead of the journal.
    var isSaturated: Bool { if case .syncingSegments = state { true } else { false } }

    /// Records a round. Returns how long the next should wait.
    mutating func record(_ round: Round) -> Int64 {
        var current = window ?? Window(began: round.began)
        current.rounds += 1
        current.busyNs += round.ended - round.began
        current.bytes += round.bytes
        current.journaledBytes += round.journaledBytes
        window = current
        if round.ended - current.began >= limits.windowNs {
            window = Window(began: round.ended)
            judge(current, now: round.ended)
        }
        return isSaturated ? gathering.pause(after: round) : 0
    }

    private mutating func judge(_ window: Window, now: Int64) {
        let elapsed = Double(now - window.began)
        let rate = Double(window.bytes) / elapsed
        switch state {
        case .journaling(let earlier):
            let isLimited =
                Double(window.busyNs) >= limits.busyShare * elapsed
                && window.busyNs >= Int64(window.rounds) * limits.roundNs
                && window.journaledBytes >= max(window.rounds * limits.roundBytes, window.bytes / 2)
            let rates = isLimited ? Array((earlier + [rate]).suffix(Self.windowsBeforeTrial)) : []
            state = .journaling(saturated: rates)
            guard rates.count == Self.windowsBeforeTrial, now >= nextTrial, rate > 0 else { return }
            gathering = RoundGathering()
            let measured = rates.suffix(rates.count / 2)
            state = .syncingSegments(
                journalRate: measured.reduce(0, +) / Double(measured.count), since: now,
                credit: Self.maxCredit)
        case .syncingSegments(let journalRate, let since, let earlier):
            gathering.windowEnded(rate: rate)
            let gain = rate / (Self.rateShare * journalRate) - 1
            let credit = min(earlier + gain * elapsed / Double(limits.windowNs), Self.maxCredit)
            state = .syncingSegments(journalRate: journalRate, since: since, credit: credit)
            if credit >= 0 { return }
            state = .journaling(saturated: [])
            guard now - since < Self.trialWindows * limits.windowNs else {
                backoff = Self.backoffWindows.lowerBound
                return
            }
            nextTrial = now + backoff * limits.windowNs
            backoff = min(2 * backoff, Self.backoffWindows.upperBound)
        }
    }
}
