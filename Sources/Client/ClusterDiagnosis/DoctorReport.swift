import BlockingAdmin
import KafkaText

/// The findings of the checks for a `ClusterSnapshot`, as text and as JSON.
package struct DoctorReport {
    private let snapshot: ClusterSnapshot
    let findings: [(check: String, finding: Finding)]

    init(_ snapshot: ClusterSnapshot, checks: [Check] = Check.all) {
        self.snapshot = snapshot
        findings = checks.flatMap { check in check.find(snapshot).map { (check.name, $0) } }
    }

    /// Returns the names of the checks that need the cluster data that could not be collected.
    private func checks(_ gap: ClusterSnapshot.Gap) -> [String] {
        Check.all.filter { $0.source == gap.source }.map(\.name)
    }

    // MARK: Text

    /// The maximum number of findings printed per check, and of skipped entities per kind of data.
    static let shown = 5

    /// The report as `martlet doctor` prints it.
    package var text: String {
        var text = ""
        for (name, some) in byCheck {
            for finding in some.prefix(Self.shown) { text += block(name, finding) + "\n" }
            if some.count > Self.shown {
                text +=
                    "\(name): \(some.count - Self.shown) more similar findings; use --json to "
                    + "list all\n\n"
            }
        }
        text += gapLines
        let brokers = Formatting.count(snapshot.brokers.count, "broker")
        let topics = Formatting.count(snapshot.topics.count, "topic")
        let groups = Formatting.count(snapshot.now.groups.count, "group")
        let seen = "\(brokers), \(topics), \(groups)"
        return text
            + (findings.isEmpty ? "Nothing found" : Formatting.count(findings.count, "finding"))
            + " in \(seen).\n"
    }

    /// The lines about skipped checks.
    private var gapLines: String {
        let totals = Dictionary(grouping: snapshot.gaps, by: \.source).mapValues(\.count)
        var counts: [ClusterSnapshot.Source: Int] = [:]
        var text = ""
        for gap in snapshot.gaps {
            let count = counts[gap.source, default: 0]
            counts[gap.source] = count + 1
            guard count <= Self.shown else { continue }
            let subject = gap.subject.isEmpty ? "" : " of \(gap.subject)"
            let rest = totals[gap.source, default: 0] - Self.shown
            let detail =
                count < Self.shown
                ? "\(subject): \(gap.reason)" : " of \(rest) more: use --json to list all"
            text += "not checked: \(checks(gap).joined(separator: ", "))\(detail)\n"
        }
        return text
    }

    /// The findings grouped by check, in check order.
    private var byCheck: [(name: String, findings: [Finding])] {
        var all: [(name: String, findings: [Finding])] = []
        for (name, finding) in findings {
            if all.last?.name == name {
                all[all.count - 1].findings.append(finding)
            } else {
                all.append((name, [finding]))
            }
        }
        return all
    }

    private func block(_ name: String, _ finding: Finding) -> String {
        var lines = [
            "\(finding.subject): \(finding.cause) [\(name)]", "  effect: \(finding.effect)",
            "  remedy: \(finding.remedy)",
        ]
        if let command = finding.command { lines.append("    \(command)") }
        return lines.joined(separator: "\n") + "\n"
    }

    // MARK: JSON

    /// The report as `martlet doctor --json` prints it.
    package var json: JSONValue {
        [
            "healthy": .boolean(findings.isEmpty),
            "findings": .array(findings.map { json($0.finding, $0.check) }),
            "notChecked": .array(
                snapshot.gaps.map { gap in
                    [
                        "checks": .array(checks(gap).map(JSONValue.string)),
                        "subject": .string(gap.subject), "reason": .string(gap.reason),
                    ]
                }),
        ]
    }

    private func json(_ finding: Finding, _ check: String) -> JSONValue {
        [
            "check": .string(check), "subject": .string(finding.subject),
            "cause": .string(finding.cause), "effect": .string(finding.effect),
            "remedy": .string(finding.remedy), "command": .stringOrNull(finding.command),
        ]
    }
}
