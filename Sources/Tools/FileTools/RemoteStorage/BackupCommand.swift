import BlockingAdmin
import KafkaWire
import MartletClient
import NodeStatus
import ToolSupport

/// `martlet remote-storage backup`: requests a recovery point, and waits for it.
enum BackupCommand {
    /// The bytes that a recovery point is waiting for.
    struct PendingBytes {
        private var last: Int64 = 0
        private var lowest = Int64.max

        /// Returns whether `bytes` shows progress. While attempts fail, only a new minimum does,
        /// because each attempt also uploads the records that were produced since the last.
        mutating func update(to bytes: Int64, isFailing: Bool) -> Bool {
            let limit = isFailing ? min(last, lowest) : last
            last = bytes
            guard bytes > 0 else { return false }
            lowest = min(lowest, bytes)
            return bytes < limit
        }
    }

    static let verb = Verb(
        name: "backup",
        summary: "Upload everything now, and wait until a recovery point covers it.",
        options: ClientOptions.specs + [
            .value(
                "--timeout-ms", label: "ms", help: "How long to wait without any progress.",
                default: "600000")
        ])

    private static let pollMs = 200
    /// How long all brokers may deny being the coordinator, as they can while it changes, in ms.
    private static let handoverMs = 3000

    /// Returns once a point covers all that was acknowledged before the call.
    static func run(_ options: ParsedOptions, _ console: Console) throws {
        _ = try options.required("--bootstrap-server")
        let timeoutMs = Int(try options.integer("--timeout-ms") ?? Int32.zero)
        let cluster = try AdminSession(options, id: RemoteStorageTool.name)
        defer { cluster.close() }
        let id = "\(UInt64.random(in: 0 ... .max))"
        var deadline = Deadline(milliseconds: timeoutMs)
        var printed = ""
        var pending = PendingBytes()
        // It outlasts an attempt, because the next one names no partition at first.
        var slowest: String?
        var brokers = try Self.brokers(of: cluster)
        guard var response = try request(id, cluster, brokers: &brokers) else {
            throw Failure(
                "No broker of this cluster takes recovery points.",
                remedy: "Run this release with martlet.remote.storage on all nodes.")
        }
        while true {
            let status = response.status
            slowest = response.waitingFor ?? slowest
            if status.isBackedUp { break }
            if pending.update(to: status.pendingBytes, isFailing: status.problem != nil) {
                deadline = Deadline(milliseconds: timeoutMs)
            }
            let line = progress(status)
            if line != printed {
                console.print(line)
                console.flush()
            }
            printed = line
            guard !deadline.hasPassed else {
                throw Failure(
                    "The backup has made no progress for \(timeoutMs) ms"
                        + (status.problem.map { ": \($0)." } ?? ".")
                        + (slowest.map { " It last waited for the upload of \($0)." } ?? ""),
                    remedy: "Run martlet doctor, or raise --timeout-ms.")
            }
            Clocks.pause(milliseconds: pollMs)
            response =
                try request(id, cluster, brokers: &brokers)
                ?? waiting(because: "no broker takes recovery points")
        }
        console.print("Backed up: a recovery point covers all topics that are uploaded.")
        console.flush()
        for line in warning(response.status) { console.error(line) }
    }

    /// Returns the lines that name the omitted topics. They are not a failure, because a cluster
    /// may tier only some topics on purpose.
    static func warning(_ status: RecoveryPointStatus) -> [String] {
        let lister = "martlet remote-storage restore --dry-run lists"
        guard let count = status.omittedCount else {
            return [
                "Warning: this broker's release does not report omitted topics; \(lister) them."
            ]
        }
        guard count > 0 else { return [] }
        let more = Int(count) - status.omitted.count
        return [
            "Warning: the backup omits the records of \(Formatting.count(Int(count), "topic")):"
        ]
            + status.omitted.map { "- \($0)" }
            + (more > 0 ? ["- \(more) more; \(lister) those that are not tiered"] : [])
            + [
                "A topic needs remote.storage.enable=true and remote.log.copy.disable=false."
            ]
    }

    private static func progress(_ status: RecoveryPointStatus) -> String {
        guard status.pendingPartitions > 0 else {
            return status.problem.map { "Waiting: \($0)." } ?? "Taking a recovery point."
        }
        return "Uploading: \(status.pendingBytes) bytes left; partitions: "
            + "\(status.pendingPartitions)."
    }

    private static func brokers(of cluster: AdminSession) throws -> [BrokerID] {
        try cluster.call { try await $0.describeCluster().nodes }.map(\.id).sorted()
    }

    private static func waiting(because problem: String) -> BackupStatus {
        var status = RecoveryPointStatus()
        status.problem = problem
        return (status, nil)
    }

    /// Sends the request to each broker until it reaches the coordinator. Returns nil if all deny
    /// being the coordinator. A stalled broker is a problem in the status instead of an error, so
    /// only `--timeout-ms` applies to it.
    ///
    /// - Parameter brokers: the last known brokers, which are updated if none is the coordinator.
    private static func request(
        _ id: String, _ cluster: AdminSession, brokers: inout [BrokerID]
    ) throws -> BackupStatus? {
        let deadline = Deadline(milliseconds: handoverMs)
        repeat {
            var problem: String?
            for broker in brokers {
                let found = try cluster.call { await $0.status(.backup(id: id), of: [broker]) }
                if let response = found.statuses[broker] { return response }
                if let error = found.errors[broker] {
                    if case .broker(.clusterAuthorizationFailed, _) = error { throw error }
                    problem = "broker \(broker): \(error)"
                }
            }
            do { brokers = try Self.brokers(of: cluster) } catch { problem = problem ?? "\(error)" }
            if let problem { return waiting(because: problem) }
            Clocks.pause(milliseconds: pollMs)
        } while !deadline.hasPassed
        return nil
    }
}
