import BlockingAdmin
import ClusterDiagnosis
import Foundation
import KafkaProtocol
import KafkaSecurity
import KafkaTLS
import KafkaText
import MartletClient

/// Runs the checks of `martlet doctor` with one user's admin client, one run at a time.
actor DoctorRun {
    /// The milliseconds between the two samples that show a trend, as in `martlet doctor`.
    private static let interval = 6000
    /// The maximum number of findings returned for each check.
    static let maxFindings = 20
    /// The minimum time for which a result is reused. A slow one is reused for ten times as long as
    /// it took.
    private static let minLifetime = Duration.seconds(30)

    /// The result of a run.
    private struct Outcome {
        /// The report, or nil if the run failed.
        var report: JSONValue?
        /// `DoctorReport.status` and `headline`.
        var status: String
        var headline: String
        /// Until then, no run starts unless a user requests one.
        var expiry: ContinuousClock.Instant
        /// Until then, the status is shown while the next run is in progress.
        var graceEnd: ContinuousClock.Instant
    }

    private let clients: ClusterClients
    /// The console's Connect worker, if it has one.
    private let worker: ConnectClient?
    private var running: Task<JSONValue, any Error>?
    private var latest: Outcome?

    init(_ clients: ClusterClients, worker: ConnectClient?) {
        self.clients = clients
        self.worker = worker
    }

    /// Returns the report. Without authentication, a recent one is reused unless `isFresh`; with
    /// it, the user's ACLs may have changed since.
    func report(isFresh: Bool) async throws -> JSONValue {
        if let latest, let report = latest.report, !isFresh, !clients.isSecured,
            .now < latest.expiry
        {
            return report
        }
        return try await start().value
    }

    /// Returns the `status`, `headline` and `time` of the latest run without waiting, and starts
    /// another if it has expired. Without a recent run, the status is `unknown`.
    func health() -> JSONValue {
        if latest.map({ $0.expiry <= .now }) ?? true { _ = start() }
        guard let latest, .now < latest.graceEnd else {
            return ["status": "unknown", "headline": "Checking the cluster…", "isPending": true]
        }
        return [
            "status": .string(latest.status), "headline": .string(latest.headline),
            "isPending": false, "time": latest.report?["time"] ?? .null,
        ]
    }

    /// Returns the run in progress, which it starts if there is none.
    private func start() -> Task<JSONValue, any Error> {
        if let running { return running }
        let task = Task {
            defer { running = nil }
            let start = ContinuousClock.now
            do {
                let (json, status, headline) = try await Self.run(
                    clients, await workers(), worker?.tlsContext())
                let report = Self.shortened(json, headline: headline)
                remember(report, status: status, headline: headline, since: start)
                return report
            } catch {
                let headline = "Health unknown: the checks could not run."
                remember(nil, status: "unknown", headline: headline, since: start)
                throw error
            }
        }
        running = task
        return task
    }

    private func remember(
        _ report: JSONValue?, status: String, headline: String, since start: ContinuousClock.Instant
    ) {
        let lifetime = max(Self.minLifetime, report == nil ? .zero : (.now - start) * 10)
        latest = Outcome(
            report: report, status: status, headline: headline, expiry: .now + lifetime,
            graceEnd: .now + lifetime + lifetime / 2)
    }

    /// Returns the workers that this user may see. As for the connectors' pages, an authenticated
    /// user needs ALTER on the cluster.
    private func workers() async throws -> ConnectWorkers {
        guard let worker = worker?.url else { return .only([]) }
        guard clients.settings.sasl != nil else { return .only([worker]) }
        let request = DescribeClusterRequest(includeClusterAuthorizedOperations: true)
        let response = try await clients.admin.send(request, to: .any, versions: 0...2).response
        return response.errorCode == 0 && response.clusterAuthorizedOperations.allow(.alter)
            ? .only([worker])
            : .denied(reason: "checking connectors requires the ALTER permission on the cluster")
    }

    /// The queries block, so they get a thread of their own.
    private static func run(
        _ clients: ClusterClients, _ workers: ConnectWorkers, _ workerTLS: ClientTLS?
    ) async throws -> (json: JSONValue, status: String, headline: String) {
        let options = clients.isSecured ? " --command-config client.properties" : ""
        let connection = "--bootstrap-server \(Formatting.quoted(clients.bootstrap))\(options)"
        return try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread {
                continuation.resume(
                    with: Result {
                        let report = try DoctorReport(
                            of: AdminSession(clients.bulkAdmin), connection: connection,
                            workers: workers, workerTLS: workerTLS,
                            usesTLS: clients.settings.tls != nil,
                            interval: interval)
                        return (report.json, report.status, report.headline)
                    })
            }
        }
    }

    /// Limits the findings and the skipped checks, of which there can be one for each partition.
    private static func shortened(_ report: JSONValue, headline: String) -> JSONValue {
        let all = report["findings"]?.array ?? []
        var counts: [JSONValue?: Int] = [:]
        let findings = all.filter { finding in
            counts[finding["check"], default: 0] += 1
            return counts[finding["check"], default: 0] <= maxFindings
        }
        return [
            "status": report["status"] ?? .null, "headline": .string(headline),
            "total": .integer(all.count), "findings": .array(findings),
            "notChecked": .array(Array((report["notChecked"]?.array ?? []).prefix(maxFindings))),
            "notes": .array(report["notes"]?.array ?? []),
            "time": .integer(Int64(Date().timeIntervalSince1970 * 1000)),
        ]
    }
}
