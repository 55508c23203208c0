import BlockingAdmin
import ClusterDiagnosis
import Foundation
import KafkaText
import MartletClient

/// Runs the checks of `martlet doctor` with one user's admin client, one run at a time.
actor DoctorRun {
    /// The milliseconds between the two samples that show a trend, as in `martlet doctor`.
    private static let interval = 6000
    /// The maximum number of findings returned for each check.
    static let maxFindings = 20

    private let clients: ClusterClients
    private var running: Task<JSONValue, any Error>?
    private var latest: (report: JSONValue, expiry: ContinuousClock.Instant)?

    init(_ clients: ClusterClients) { self.clients = clients }

    /// Returns the report. Without authentication, a recent one is reused unless `isFresh`; with
    /// it, the user's ACLs may have changed since.
    func report(isFresh: Bool) async throws -> JSONValue {
        if let latest, !isFresh, .now < latest.expiry { return latest.report }
        if let running { return try await running.value }
        let task = Task {
            defer { running = nil }
            let start = ContinuousClock.now
            let report = Self.shortened(try await Self.run(clients))
            if !clients.isSecured {
                latest = (report, .now + max(.seconds(30), (.now - start) * 10))
            }
            return report
        }
        running = task
        return try await task.value
    }

    /// The queries block, so they get a thread of their own.
    private static func run(_ clients: ClusterClients) async throws -> JSONValue {
        let options = clients.isSecured ? " --command-config client.properties" : ""
        let connection = "--bootstrap-server \(Formatting.quoted(clients.bootstrap))\(options)"
        return try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread {
                continuation.resume(
                    with: Result {
                        try DoctorReport(
                            of: AdminSession(clients.bulkAdmin), connection: connection,
                            usesTLS: clients.settings.tls != nil, interval: interval
                        ).json
                    })
            }
        }
    }

    /// Limits the findings and the skipped checks, of which there can be one for each partition.
    private static func shortened(_ report: JSONValue) -> JSONValue {
        let all = report["findings"]?.array ?? []
        var counts: [JSONValue?: Int] = [:]
        let findings = all.filter { finding in
            counts[finding["check"], default: 0] += 1
            return counts[finding["check"], default: 0] <= maxFindings
        }
        return [
            "total": .integer(all.count), "findings": .array(findings),
            "notChecked": .array(Array((report["notChecked"]?.array ?? []).prefix(maxFindings))),
            "time": .integer(Int64(Date().timeIntervalSince1970 * 1000)),
        ]
    }
}
