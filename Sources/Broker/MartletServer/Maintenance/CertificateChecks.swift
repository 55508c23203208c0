import Synchronization

/// Reloads changed key stores and trust stores, and logs certificates that expire soon.
///
/// Only new connections use the stores. So they are polled while connections arrive, and checked
/// once before the first connection after a quiet period.
final class CertificateChecks: Sendable {
    private let certificates: NodeCertificates
    private let expiry: CertificateExpiry
    private let log: EventLog
    private let clock = Clock()
    /// When the last connection was accepted (monotonic ms); `nil` while the stores are not polled.
    private let lastAccepted = Mutex<Int64?>(nil)
    /// Held during a check, so that each change is loaded and logged once.
    private let checking = Mutex(())

    /// How long the stores are polled after a connection, in ms.
    static let pollingMs: Int64 = 60_000

    init(_ certificates: NodeCertificates, _ log: EventLog) {
        self.certificates = certificates
        self.log = log
        expiry = CertificateExpiry(certificates, log)
        expiry.check(now: Clock().wallMs)
    }

    /// Whether a listener uses TLS.
    var hasStores: Bool { !certificates.isEmpty }

    /// Prepares the stores for a new connection. Returns `true` if they were not being polled: it
    /// has then read them on the caller's thread, and the caller must start the polling.
    func connectionAccepted() -> Bool {
        guard hasStores else { return false }
        let now = clock.monotonicMs
        let wasQuiet = lastAccepted.withLock { exchange(&$0, with: now) == nil }
        if wasQuiet { check() }
        return wasQuiet
    }

    /// Checks the stores. Returns whether the polling must continue. Blocks on the disk.
    func poll() -> Bool {
        check()
        let now = clock.monotonicMs
        return lastAccepted.withLock { last in
            if let since = last, now - since >= Self.pollingMs { last = nil }
            return last != nil
        }
    }

    private func check() {
        checking.withLock { _ in
            certificates.refresh(log)
            expiry.check(now: clock.wallMs)
        }
    }
}
