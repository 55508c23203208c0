import BlockingAdmin
import HealthConditions
import KafkaText

/// The findings of the checks for a `ClusterSnapshot`, as text and as JSON.
package struct DoctorReport {
    private let snapshot: ClusterSnapshot
    let findings: [(check: String, finding: Finding)]

    init(_ snapshot: ClusterSnapshot, checks: [Check] = Check.all) {
        self.snapshot = snapshot
        findings = checks.flatMap { check in check.find(snapshot).map { (check.name, $0) } }
    }

    // MARK: Verdict

    /// The highest severity of the findings; `nil` if there are none.
    private var severity: Condition.Severity? {
        findings.map { Condition.named($0.check).severity }.max()
    }

    /// `critical` or `warning` with findings. Otherwise `unknown` if any check could not run, and
    /// `healthy` only if all did.
    package var status: String {
        severity?.rawValue ?? (snapshot.gaps.isEmpty ? "healthy" : "unknown")
    }

    /// 1 with findings. Otherwise 3 if a query failed that should have succeeded, and 0 if not.
    package var exitCode: Int32 {
        !findings.isEmpty ? 1 : snapshot.gaps.allSatisfy(\.isExpected) ? 0 : 3
    }

    /// The status in one sentence, which names the most severe condition but no entity.
    package var headline: String {
        let conditions = byCheck.map { Condition.named($0.name) }
        guard let worst = conditions.first(where: { $0.severity == severity }) else {
            return snapshot.gaps.isEmpty ? "No problems found." : "Health unknown: \(skipped)."
        }
        let others = Formatting.count(conditions.count - 1, "other problem")
        return (worst.severity == .critical ? "Critical: " : "Warning: ")
            + worst.summary.filter { $0 != "`" } + (conditions.count > 1 ? "; \(others)." : ".")
    }

    /// How many checks lack some of their data, as a clause.
    private var skipped: String {
        let sources = Set(snapshot.gaps.map(\.source))
        let count = Check.all.count { $0.source.map(sources.contains) == true }
        return "\(Formatting.count(count, "check")) could not run"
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
        text += snapshot.balancerNotes.map { "note: \($0)\n" }.joined() + gapLines
        let brokers = Formatting.count(snapshot.brokers.count, "broker")
        let topics = Formatting.count(snapshot.topics.count, "topic")
        let groups = Formatting.count(snapshot.now.groups.count, "group")
        let seen = "\(brokers), \(topics), \(groups)"
        guard findings.isEmpty else {
            return text + "\(Formatting.count(findings.count, "finding")) in \(seen).\n"
        }
        guard snapshot.gaps.isEmpty else {
            return text + "Health unknown: \(skipped); the others found nothing in \(seen).\n"
        }
        return text + "Nothing found in \(seen).\n"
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
        let condition = Condition.named(name)
        var lines = [
            "\(finding.subject): \(finding.cause) [\(name)]",
            "  effect: \(finding.effect ?? condition.effect)",
            "  remedy: \(finding.remedy ?? condition.remedy)",
        ]
        if let command = finding.command { lines.append("    \(command)") }
        return lines.joined(separator: "\n") + "\n"
    }

    // MARK: JSON

    /// The report as `martlet doctor --json` prints it.
    package var json: JSONValue {
        let notes = snapshot.balancerNotes
        return .members([
            "healthy": .boolean(exitCode == 0), "status": .string(status),
            "findings": .array(findings.map { json($0.finding, $0.check) }),
            "notChecked": .array(
                snapshot.gaps.map { gap in
                    [
                        "checks": .array(checks(gap).map(JSONValue.string)),
                        "subject": .string(gap.subject), "reason": .string(gap.reason),
                    ]
                }),
            "notes": notes.isEmpty ? nil : JSONValue.strings(notes),
        ])
    }

    private func json(_ finding: Finding, _ check: String) -> JSONValue {
        let condition = Condition.named(check)
        return [
            "check": .string(check), "subject": .string(finding.subject),
            "cause": .string(finding.cause), "effect": .string(finding.effect ?? condition.effect),
            "remedy": .string(finding.remedy ?? condition.remedy),
            "command": .stringOrNull(finding.command),
            "severity": .string(condition.severity.rawValue),
            "manual": .string("docs/" + condition.manual),
        ]
    }
}
