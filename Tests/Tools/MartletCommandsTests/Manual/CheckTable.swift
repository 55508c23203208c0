import HealthConditions

@testable import ClusterDiagnosis

/// The table of `martlet doctor` checks in docs/reference/cli.md.
enum CheckTable {
    static var text: String {
        "| check | finds | needs |\n|---|---|---|\n"
            + Check.all.map { check in
                let source = check.source?.rawValue ?? ""
                return "| `\(check.name)` | \(check.condition.summary) | \(source) |\n"
            }.joined()
    }
}

/// The tables of conditions in docs/operations/conditions.md.
enum ConditionTables {
    static var all: [String: String] { ["remedies": remedies, "signals": signals] }

    private static var remedies: String {
        table(
            ["condition", "severity", "problem", "effect", "remedy"],
            Condition.all.map { condition in
                let page = condition.manual.trimmingPrefix("operations/")
                let link = page.contains("/") ? "../\(page)" : String(page)
                return [
                    "[`\(condition.id)`](\(link))", condition.severity.rawValue, condition.summary,
                    escaped(condition.effect), escaped(condition.remedy),
                ]
            })
    }

    private static var signals: String {
        func code(_ name: String?) -> String { name.map { "`\($0)`" } ?? "" }
        return table(
            ["condition", "kind", "alerts", "metric", "log event"],
            Condition.all.map { condition in
                [
                    code(condition.id), name(of: condition.kind),
                    condition.alerts.map { code($0.name) }.joined(separator: ", "),
                    code(condition.metric),
                    condition.events.map { code($0) }.joined(separator: ", "),
                ]
            })
    }

    private static func name(of kind: Condition.Kind) -> String {
        switch kind {
        case .fault: "fault"
        case .threshold: "threshold"
        case .trend: "trend"
        case .advice: "advice"
        }
    }

    private static func escaped(_ text: String) -> String {
        text.replacing("__", with: #"\_\_"#).replacing("*", with: #"\*"#)
    }

    private static func table(_ heads: [String], _ rows: [[String]]) -> String {
        func line(_ cells: [String]) -> String { "| \(cells.joined(separator: " | ")) |\n" }
        return line(heads) + String(repeating: "|---", count: heads.count) + "|\n"
            + rows.map(line).joined()
    }
}
