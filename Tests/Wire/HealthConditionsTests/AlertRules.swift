import HealthConditions

/// The text of docs/monitoring/alerts.yml, to which the chart links.
enum AlertRules {
    /// Each rule with the first condition that has it.
    static let all: [(alert: Alert, condition: Condition)] = {
        var seen: Set<String> = []
        return Condition.all.flatMap { condition in condition.alerts.map { ($0, condition) } }
            .filter { seen.insert($0.0.name).inserted }
    }()

    static var text: String {
        let groups = Alert.Group.allCases.map { group in
            "  - name: \(group.rawValue)\n    rules:\n"
                + all.filter { $0.alert.group == group }.map(rule).joined()
        }
        return """
            # Prometheus alert rules, written by `make generate` from Sources/Wire/HealthConditions.
            groups:

            """ + groups.joined()
    }

    private static func rule(_ alert: Alert, _ condition: Condition) -> String {
        let severity = alert.severity ?? condition.severity
        let description =
            "Effect: \(condition.effect). Remedy: \(condition.remedy)."
        let lines = [
            "- alert: \(alert.name)", "  expr: \(alert.expression)",
            alert.duration.map { "  for: \($0)" },
            "  labels: {severity: \(severity == .critical ? "page" : "warning")}", "  annotations:",
            "    summary: \"\(alert.summary)\"", "    description: >-",
        ]
        let more =
            wrapped(description).map { "      " + $0 } + [
                "    condition: \(condition.id)", "    manual: docs/\(condition.manual)",
            ]
        return (lines.compactMap(\.self) + more).map { "      \($0)\n" }.joined()
    }

    private static func wrapped(_ text: String) -> [String] {
        var lines: [String] = []
        for word in text.split(separator: " ") {
            if let last = lines.last, last.count + word.count < 100 {
                lines[lines.count - 1] += " \(word)"
            } else {
                lines.append(String(word))
            }
        }
        return lines
    }
}
