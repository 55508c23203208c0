import BrokerMetrics
import KafkaText
import NIOSSL
import Synchronization

/// Reports when the certificates in the listeners' current key stores and trust stores expire.
final class CertificateExpiry: Sendable {
    /// One certificate of one store.
    private struct Entry: Hashable {
        let listener: String
        let store: String
        let certificate: NIOSSLCertificate

        /// The end of the validity period, in ms since 1970.
        var expiry: Int64 { Int64(certificate.notValidAfter) * 1000 }
    }

    private let certificates: NodeCertificates
    private let log: EventLog
    /// The number of whole days that remained when each expiring certificate was last logged.
    private let reported = Mutex<[Entry: Int64]>([:])
    /// The subjects of the certificates, which are slow to parse.
    private let subjects = Mutex<[NIOSSLCertificate: String]>([:])
    private static let dayMs: Int64 = 86_400_000
    /// How long before its expiry a certificate is first logged.
    private static let warningMs = 30 * dayMs

    init(_ certificates: NodeCertificates, _ log: EventLog) {
        self.certificates = certificates
        self.log = log
    }

    private var entries: [Entry] {
        certificates.inUse.flatMap { listener, keyStore, trustStore in
            keyStore.map { Entry(listener: listener, store: "keystore", certificate: $0) }
                + trustStore.map { Entry(listener: listener, store: "truststore", certificate: $0) }
        }
    }

    /// Logs each certificate that has expired or expires within 30 days: when it is loaded, then
    /// once a day, and when it expires.
    ///
    /// - Parameter now: ms since 1970.
    func check(now: Int64) {
        var current: [Entry: Int64] = [:]
        let earlier = reported.withLock { $0 }
        for entry in entries where entry.expiry - now < Self.warningMs {
            let left = entry.expiry - now
            let days = left >= 0 ? left / Self.dayMs : left / Self.dayMs - 1
            guard current.updateValue(days, forKey: entry) == nil, earlier[entry] != days else {
                continue
            }
            let certificate = SecurityEvent.Certificate(
                listener: entry.listener, store: entry.store,
                subject: Self.subject(of: entry.certificate),
                expiry: ISOInstant(milliseconds: entry.expiry).text(.shortest))
            log.report(
                .security(
                    left >= 0
                        ? .certificateExpiring(certificate, days: Int(days))
                        : .certificateExpired(certificate)))
        }
        reported.withLock { [current] in $0 = current }
    }

    /// Returns the expiry time of every certificate.
    func metrics() -> MetricFamily {
        let known = subjects.withLock { $0 }
        var current: [NIOSSLCertificate: String] = [:]
        var labels = LabelTable()
        var values: [Int] = []
        // A store may list a certificate twice, and Prometheus rejects duplicate series.
        var series: Set<[String]> = []
        for entry in entries {
            let subject = known[entry.certificate] ?? Self.subject(of: entry.certificate)
            current[entry.certificate] = subject
            let serial = Hex.encode(entry.certificate.serialNumber)
            guard series.insert([entry.listener, entry.store, subject, serial]).inserted else {
                continue
            }
            labels.add([
                ("listener", entry.listener), ("store", entry.store), ("subject", subject),
                ("serial", serial),
            ])
            values.append(Int(entry.expiry / 1000))
        }
        subjects.withLock { [current] in $0 = current }
        return MetricFamily(
            MetricName("martlet_certificate_expiry_timestamp_seconds"), .gauge,
            "When a certificate in a listener's key store or trust store expires, in seconds since "
                + "1970.", labels, values)
    }

    private static func subject(of certificate: NIOSSLCertificate) -> String {
        // The expiry is worth reporting even if the subject cannot be parsed.
        (try? CertificateSubject.name(of: certificate)) ?? "(unreadable subject)"
    }
}
