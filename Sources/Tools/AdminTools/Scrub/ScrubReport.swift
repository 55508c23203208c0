import BlockingAdmin
import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// The scrubbers and repairs of all brokers at one moment.
struct ScrubReport {
    /// A damaged segment, and the broker that has it.
    typealias Segment = (broker: BrokerID, damage: ScrubStatus.Damage)

    let statuses: [BrokerID: ScrubStatus]
    private let brokers: [BrokerID]
    private let comparisons: ComparisonReport
    /// Why a broker could not be queried.
    private var errors: [BrokerID: String]

    /// Queries the cluster.
    ///
    /// - Throws: `Failure` unless a broker reports a scrubber.
    init(_ cluster: AdminSession) throws {
        let nodes = try cluster.call { try await $0.describeCluster(includingFenced: true).nodes }
        let online = nodes.filter { !$0.isFenced }.map(\.id)
        let found = try cluster.call { await $0.scrubStatus(of: online) }
        guard !found.statuses.isEmpty else {
            throw found.errors.min { $0.key < $1.key }?.value.failure
                ?? Failure(
                    "No broker of this cluster supports scrubbing.",
                    remedy: "Compare its replicas with martlet replica-verification.")
        }
        statuses = found.statuses
        brokers = nodes.map(\.id).sorted()
        errors = found.errors.mapValues(\.cause)
        for node in nodes where node.isFenced { errors[node.id] = "It is offline." }
        let responding = online.filter { found.errors[$0] == nil }
        comparisons = ComparisonReport(found.statuses, peers: nodes.count > 1 ? responding : [])
    }

    /// The damaged segments, in order of broker.
    var damage: [Segment] {
        brokers.flatMap { broker in statuses[broker]?.damage.map { (broker, $0) } ?? [] }
    }

    /// Whether every broker responded, knows no damage, and skipped no file of the latest request,
    /// and no comparison has found a difference or skipped a replica.
    var isHealthy: Bool {
        errors.isEmpty && comparisons.isClean && !hasHidden && !hasDamagedJournal
            && statuses.values.allSatisfy { $0.damage.isEmpty && $0.requestFailures == 0 }
    }

    private var hasHidden: Bool { statuses.values.contains { $0.hidden > 0 } }
    private var hasDamagedJournal: Bool { statuses.values.contains { !$0.damagedJournals.isEmpty } }

    /// Returns the segments that have one of these losses.
    func segments(with losses: [String]) -> [Segment] {
        damage.filter { $0.damage.losses.contains(where: losses.contains) }
    }

    /// Returns whether a segment of an earlier report is still damaged, or its broker is unknown.
    func mayInclude(_ earlier: Segment) -> Bool {
        statuses[earlier.broker]?.damage.contains {
            ($0.partition, $0.segment) == (earlier.damage.partition, earlier.damage.segment)
        } ?? true
    }

    private func state(of broker: BrokerID) -> String {
        guard let status = statuses[broker] else {
            return errors[broker] == nil ? "unsupported" : "unknown"
        }
        if status.isOverdue { return "overdue" }
        return status.remainingBytes == nil && status.isComparing != true ? "idle" : "scrubbing"
    }

    /// The document that `--json` prints.
    var json: JSONValue {
        let rows = brokers.map { broker in
            let status = statuses[broker]
            func number(_ value: Int64?) -> JSONValue { value.map { .integer($0) } ?? .null }
            return JSONValue.members([
                "broker": .integer(broker.rawValue), "state": .string(state(of: broker)),
                "remainingBytes": number(status?.remainingBytes),
                "verifiedMs": number(status?.verifiedMs), "findings": number(status?.findings),
                "requestFindings": number(status?.requestFindings),
                "requestFailures": number(status?.requestFailures),
                "recopied": number(status?.recopied), "hidden": number(status?.hidden),
                "error": errors[broker].map(JSONValue.string),
                "damagedJournals": status.flatMap {
                    $0.damagedJournals.isEmpty
                        ? nil : .array($0.damagedJournals.map(JSONValue.string))
                },
            ])
        }
        return [
            "brokers": .array(rows), "damage": .array(damage.map { $1.json(on: $0) }),
            "differences": comparisons.differencesJSON, "notCompared": comparisons.skippedJSON,
        ]
    }

    /// Returns the report for a terminal. Suggested commands connect as `options` do.
    func text(_ options: ParsedOptions) -> String {
        let rows = brokers.map { broker -> [String] in
            let status = statuses[broker]
            let age = status?.verifiedMs.map { Formatting.duration(max(0, Clocks.wall - $0)) }
            return [
                "\(broker)", state(of: broker), status?.remainingBytes.map(Formatting.bytes) ?? "-",
                age.map { "\($0) ago" } ?? "-", status.map { "\($0.findings)" } ?? "-",
            ]
        }
        var lines = [
            TextColumns.table(["BROKER", "STATE", "REMAINING", "VERIFIED", "FINDINGS"], rows)
        ]
        for broker in brokers {
            if let error = errors[broker] { lines.append("Broker \(broker): \(error)") }
            for directory in statuses[broker]?.damagedJournals ?? [] {
                lines.append(
                    "Broker \(broker) has found the journal of \(directory) damaged, so its "
                        + "replicas may lack acknowledged records. Run martlet doctor.")
            }
            if let count = statuses[broker]?.recopied, count > 0 {
                let replicas = Formatting.count(count, "replica")
                lines.append(
                    "Broker \(broker) has replaced \(replicas) that differed from the majority. "
                        + "Inspect the old records with martlet set-aside.")
            }
            guard let count = statuses[broker]?.requestFailures, count > 0 else { continue }
            let files = Formatting.count(count, "file")
            lines.append("Broker \(broker) could not check \(files); see scrub-failed in its log.")
        }
        lines += comparisons.lines + damage.flatMap { describe($1, $0, options) }
        if hasHidden {
            lines.append(
                "There are findings in topics that you may not describe. Repeat this command as a "
                    + "user with DESCRIBE on all topics.")
        } else if damage.isEmpty, comparisons.isClean, errors.isEmpty, !hasDamagedJournal {
            lines.append("No damage is known.")
        } else if damage.isEmpty, !comparisons.hasDifferences {
            lines.append("The other replicas have no known damage or differences.")
        }
        return lines.map { $0 + "\n" }.joined()
    }

    private func describe(
        _ damage: ScrubStatus.Damage, _ broker: BrokerID, _ options: ParsedOptions
    ) -> [String] {
        let part =
            damage.offsets.isEmpty ? "segment \(damage.segment)" : "offsets \(damage.offsets)"
        let percent = Formatting.percent(damage.bytesDone, of: damage.bytesTotal)
        let progress = damage.isBlocked ? damage.state : "\(damage.state), \(percent)"
        var lines = ["\(damage.partition) on broker \(broker), \(part): \(progress)"]
        lines += [damage.reason, damage.obstacle].compactMap { $0.map { "  \($0)" } }
        guard damage.isBlocked, !damage.losses.isEmpty else { return lines }
        let connection = ClientOptions.specs.flatMap { spec in
            options.value(spec.name).map { [spec.name, $0] } ?? []
        }
        // With `=`, a topic ID that starts with a hyphen is not taken for an option.
        let words = connection + ["--loss=" + damage.losses.joined(separator: ",")]
        return lines + [
            "  If no replica or backup with these records can return, discard them with:",
            "    martlet scrub accept-loss " + words.map(Formatting.quoted).joined(separator: " "),
        ]
    }
}
