/// Measures the fraction of time that a consumer's reader waits for records instead of processing
/// them. The reader reports only the start and end of each wait, so there is no per-record cost.
struct ReaderIdleness {
    private var waited = Duration.zero
    private var waitingSince: ClientInstant?
    /// The start of the current measurement interval; `nil` before the first wait.
    private var began: ClientInstant?

    var isWaiting: Bool { waitingSince != nil }

    mutating func beginWait(_ now: ClientInstant) {
        began = began ?? now
        waitingSince = now
    }

    mutating func endWait(_ now: ClientInstant) {
        if let since = waitingSince.take() { waited += now - since }
    }

    /// Returns the idle ratio since the last call, from 0 to 1; `nil` before the first wait or if
    /// no time has passed.
    mutating func take(_ now: ClientInstant) -> Double? {
        guard let began, now > began else { return nil }
        if let since = waitingSince {
            waited += now - since
            waitingSince = now
        }
        defer {
            self.began = now
            waited = .zero
        }
        return Double(waited.wholeNanoseconds) / Double((now - began).wholeNanoseconds)
    }
}
