/// Limits the requests for reports while this broker is short of CPU (ADR 97). If its peers are
/// too, the requests cannot lead to a withdrawal, and they add to the overload. So only a response
/// from a healthy peer earns further ones. All times are monotonic ms.
struct ReportCredit {
    /// The maximum number of requests of one check.
    static let maxRequests = 16
    /// A check that is this late shows a shortage of CPU, which then counts for `periodMs`.
    static let lateMs: Int64 = 100
    static let periodMs: Int64 = 10_000
    /// The requests that each period allows without any evidence.
    static let requestsPerPeriod = 2

    private var isLate = false
    private var starvedUntil = Int64.min
    private var nextPeriod = Int64.min
    private var credit = 0

    /// Records how late a check has started.
    mutating func recordCheck(lateByMs ms: Int64, now: Int64) {
        isLate = ms >= Self.lateMs
        if isLate { starvedUntil = now + Self.periodMs }
    }

    /// Returns whether a recent check was late.
    func isStarved(now: Int64) -> Bool { now < starvedUntil }

    /// Returns whether the current check is late and could request no report.
    func isCheckFutile(now: Int64) -> Bool { isLate && credit == 0 && now < nextPeriod }

    /// Returns how many of `wanted` requests may be sent now, and counts them as sent.
    mutating func take(_ wanted: Int, now: Int64) -> Int {
        guard isStarved(now: now) else { return min(wanted, Self.maxRequests) }
        if now >= nextPeriod {
            credit = Self.requestsPerPeriod
            nextPeriod = now + Self.periodMs
        }
        let granted = min(wanted, credit)
        credit -= granted
        return granted
    }

    /// Records a peer's response. A peer that has just begun to measure may be queried again.
    mutating func record(_ report: DelayReport, to node: Int32, slowMs: Int64) {
        let isHealthy =
            report.diskMs ?? 0 < slowMs
            && report.brokerMs.allSatisfy { $0.key == node || $0.value < slowMs }
        if isHealthy { credit = min(credit + (report.diskMs == nil ? 1 : 2), Self.maxRequests) }
    }
}
