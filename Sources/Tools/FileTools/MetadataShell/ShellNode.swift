import KafkaText

/// A node of the tree that `metadata-shell` shows. Directories are built lazily.
enum ShellNode {
    /// A file with its contents, which may span several lines.
    case file(String)
    /// A directory, with closures that list its names in any order and look up a child.
    case directory(names: () -> [String], child: (String) -> ShellNode?)

    /// Returns a directory with a fixed list of children.
    static func directory(_ children: [(name: String, node: () -> ShellNode)]) -> ShellNode {
        .directory(
            names: { children.map(\.name) },
            child: { name in children.first { $0.name.hasSameBytes(as: name) }?.node() })
    }

    /// Returns a directory with one file per dictionary entry.
    static func files<Value>(
        _ values: [String: Value], _ text: @escaping (Value) -> String
    ) -> ShellNode {
        .directory(
            names: { Array(values.keys) },
            child: { name in values[name].map { .file(text($0)) } })
    }

    var isDirectory: Bool {
        if case .directory = self { return true }
        return false
    }

    /// The names in a directory, sorted as Kafka sorts them; empty for a file.
    var names: [String] {
        guard case .directory(let names, _) = self else { return [] }
        return names().sorted { $0.utf16.lexicographicallyPrecedes($1.utf16) }
    }

    /// Returns the child with this name.
    func child(_ name: String) -> ShellNode? {
        guard case .directory(_, let child) = self else { return nil }
        return child(name)
    }

    /// Returns a file's contents, or a directory's whole subtree indented by two spaces per level.
    func text(indent: Int = 0) -> String {
        let margin = String(repeating: "  ", count: indent)
        switch self {
        case .file(let text): return margin + text + "\n"
        case .directory:
            return names.map { name in
                "\(margin)\(name):\n" + (child(name)?.text(indent: indent + 1) ?? "")
            }.joined()
        }
    }
}

/// The path of a node, as its components from the root.
struct ShellPath: Equatable, CustomStringConvertible {
    var names: [String] = []

    /// Parses a path, relative to `directory` unless it starts with a slash. Resolves `.` and `..`.
    init(_ text: String, in directory: ShellPath = ShellPath()) {
        var names = text.hasBytePrefix("/") ? [] : directory.names
        for name in text.splitScalars(separator: "/").map(String.init) where name != "." {
            if name == ".." { _ = names.popLast() } else { names.append(name) }
        }
        self.names = names
    }
    init() {}

    var description: String { "/" + names.joined(separator: "/") }
    /// The last component of the path; `/` for the root.
    var last: String { names.last ?? "/" }
}

extension ShellNode {
    /// Returns all nodes below this root that match a path with glob patterns, in order.
    func find(_ path: ShellPath) -> [(path: ShellPath, node: ShellNode)] {
        var found = [(path: ShellPath(), node: self)]
        for part in path.names {
            let glob = Glob(part)
            found = found.flatMap { place in
                let names =
                    glob.literal.map { [$0] } ?? place.node.names.filter { glob.matches($0) }
                return names.compactMap { name in
                    place.node.child(name).map { node in
                        var path = place.path
                        path.names.append(name)
                        return (path, node)
                    }
                }
            }
        }
        return found
    }
}
