@testable import ClusterDiagnosis

/// The table of `martlet doctor` checks in docs/reference/cli.md.
enum CheckTable {
    static var text: String {
        "| check | finds | needs |\n|---|---|---|\n"
            + Check.all.map { check in
                "| `\(check.name)` | \(check.summary) | \(check.source?.rawValue ?? "") |\n"
            }.joined()
    }
}
