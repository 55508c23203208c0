@testable import martlet

/// The table of `martlet doctor` checks in docs/CLI.md.
enum CheckTable {
    static var text: String {
        "| check | finds | needs |\n|---|---|---|\n"
            + Check.all.map { check in
                "| `\(check.name)` | \(check.about) | \(check.source?.rawValue ?? "") |\n"
            }.joined()
    }
}
