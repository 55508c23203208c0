import TestSupport

/// A Swift target as `Package.swift` declares it.
struct DeclaredTarget {
    /// The directory, relative to the repository's root.
    let path: String
    /// Whether the target is a state machine without I/O, `async`, clocks or locks.
    let isCore: Bool
    let dependencies: Set<String>
    var name: String { String(path.split(separator: "/").last ?? "") }

    /// Reads the targets under `Sources` and `Tests` from the manifest's text.
    static func all() throws -> [DeclaredTarget] {
        let declaration =
            /\b(core|shell|executable|support|tests)\(\s*"([\w\/-]+)"(?:,\s*\[([^\]]*)\])?/
        return try Repository.text("Package.swift").matches(of: declaration).map { match in
            let (_, kind, name, list) = match.output
            let path =
                switch kind {
                case "support": "Tests/Support/\(name)"
                case "tests": "Tests/\(name)Tests"
                default: "Sources/\(name)"
                }
            let modules = (list ?? "").matches(of: /\w+/).map { String($0.output) }
            return DeclaredTarget(path: path, isCore: kind == "core", dependencies: Set(modules))
        }
    }
}
