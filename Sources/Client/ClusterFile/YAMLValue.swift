import KafkaText
import Yams

/// A YAML value with its aliases and merge keys expanded. Scalars stay as they were written.
struct YAMLValue {
    /// The maximum size of a document in bytes.
    static let maxBytes = 16 << 20
    /// The maximum nesting, after expanding aliases.
    static let maxDepth = 32
    /// The maximum number of keys and values, after expanding aliases.
    static let maxValues = 1_000_000

    typealias Member = (key: String, line: Int, value: YAMLValue)
    enum Content {
        case null
        case text(String)
        case list([YAMLValue])
        case map([Member])
    }

    var content: Content
    var line: Int

    /// Parses the only document that is not empty, or returns `null` if there is none.
    static func parse(_ text: String) throws(ClusterFileError) -> YAMLValue {
        guard text.utf8.count <= maxBytes else {
            throw .init(1, "The file is larger than the limit of \(maxBytes) bytes. Split it.")
        }
        try checkCharacters(text)
        let masked = text.replacingScalar("*", with: Expansion.star)
        do {
            let parser = try Parser(
                yaml: masked.isEmpty ? "\n" : masked, resolver: .basic, encoding: .utf8)
            // The parser owns the anchors.
            defer { extendLifetime(parser) }
            var expansion = Expansion()
            var found: YAMLValue?
            while let root = try parser.nextRoot() {
                let value = try expansion.value(root, depth: 1)
                if case .null = value.content { continue }
                guard found == nil else {
                    throw ClusterFileError(
                        value.line,
                        "A second YAML document starts here. Merge it into the first, or pass it "
                            + "as another file.")
                }
                found = value
            }
            return found ?? .init(content: .null, line: 1)
        } catch let error as ClusterFileError {
            throw error
        } catch {
            throw ClusterFileError(syntax: error, in: text)
        }
    }

    /// Rejects what libyaml would reject without a line number, and the mask of `*`.
    private static func checkCharacters(_ text: String) throws(ClusterFileError) {
        for (index, line) in text.utf8.split(separator: 10, omittingEmptySubsequences: false)
            .enumerated()
        {
            let scalars = Substring(line).unicodeScalars
            var found = scalars.first { !$0.isAllowedInYAML }
            if line.contains(UInt8(ascii: "\\")),
                Substring(line).lowercased().contains("\\u0010fffd")
            {
                found = Expansion.star
            }
            guard let found else { continue }
            let code = String(found.value, radix: 16, uppercase: true)
            throw .init(
                index + 1, "The character with the code 0x\(code) is not allowed. Remove it.")
        }
    }
}

/// Converts the nodes of Yams within the limits.
///
/// Yams expands aliases without a limit, and hashes a key that is an alias in exponential time. So
/// it never sees an alias: each `*` is masked, which turns an alias into a plain scalar.
private struct Expansion {
    /// The mask of `*`, the last private-use character.
    static let star: Unicode.Scalar = "\u{10FFFD}"

    private var anchors: [String: (value: YAMLValue, count: Int, bytes: Int, height: Int)] = [:]
    private var count = 0
    private var bytes = 0
    private var deepest = 0

    mutating func value(_ node: Node, depth: Int) throws(ClusterFileError) -> YAMLValue {
        let line = node.mark?.line ?? 1
        guard [Tag.Name.str, .seq, .map].contains(Tag.Name(rawValue: node.tag.rawValue)) else {
            throw .init(line, "YAML tags are not supported. Quote a value that starts with '!'.")
        }
        let before = (count: count, bytes: bytes, deepest: deepest)
        deepest = 0
        try add(count: 1, bytes: 0, depth: depth, line)
        let value = YAMLValue(content: try content(node, depth, line), line: line)
        if let name = node.anchor?.rawValue {
            anchors[name] = (value, count - before.count, bytes - before.bytes, deepest - depth)
        }
        deepest = max(deepest, before.deepest)
        return value
    }

    private mutating func content(
        _ node: Node, _ depth: Int, _ line: Int
    ) throws(ClusterFileError) -> YAMLValue.Content {
        switch node {
        case .scalar(let scalar):
            let text = scalar.string.replacingScalar(Self.star, with: "*")
            let isPlain = scalar.style == .plain
            if isPlain, let name = text.droppingBytePrefix("*") {
                return try alias(String(name), depth, line)
            }
            try add(count: 0, bytes: text.utf8.count, depth: depth, line)
            return isPlain && ["", "~", "null", "Null", "NULL"].contains(text) ? .null : .text(text)
        case .sequence(let nodes):
            var values: [YAMLValue] = []
            for node in nodes { values.append(try value(node, depth: depth + 1)) }
            return .list(values)
        case .mapping(let pairs): return .map(try members(pairs, depth + 1))
        case .alias(let node): return try alias(node.anchor.rawValue, depth, line)
        }
    }

    private mutating func alias(
        _ name: String, _ depth: Int, _ line: Int
    ) throws(ClusterFileError) -> YAMLValue.Content {
        guard let known = anchors[name] else {
            throw .init(line, "The alias has no anchor. Quote a value that starts with '*'.")
        }
        try add(count: known.count - 1, bytes: known.bytes, depth: depth + known.height, line)
        return known.value.content
    }

    private mutating func members(
        _ pairs: Node.Mapping, _ depth: Int
    ) throws(ClusterFileError) -> [YAMLValue.Member] {
        var members: [YAMLValue.Member] = []
        var merged: [YAMLValue] = []
        var keys = UTF8Set()
        for pair in pairs {
            let key = try self.value(pair.key, depth: depth)
            let value = try self.value(pair.value, depth: depth)
            let name = try key.text("A key")
            guard keys.insert(name).inserted else { throw .duplicate(name, key.line) }
            if name != "<<" {
                members.append((name, key.line, value))
            } else if case .list(let maps) = value.content {
                merged = maps
            } else {
                merged = [value]
            }
        }
        for map in merged {
            members += try map.members("The value of '<<'").filter { keys.insert($0.key).inserted }
        }
        return members
    }

    private mutating func add(
        count: Int, bytes: Int, depth: Int, _ line: Int
    ) throws(ClusterFileError) {
        self.count += count
        self.bytes += bytes
        deepest = max(deepest, depth)
        guard depth <= YAMLValue.maxDepth else { throw .tooDeep(line) }
        guard self.count <= YAMLValue.maxValues, self.bytes <= YAMLValue.maxBytes else {
            throw .init(
                line,
                "With its aliases expanded, the file exceeds the limit of \(YAMLValue.maxValues) "
                    + "values or \(YAMLValue.maxBytes) bytes. Split it.")
        }
    }
}

extension ClusterFileError {
    fileprivate static func duplicate(_ key: String, _ line: Int) -> Self {
        Self(line, "The key '\(key)' occurs more than once. Remove the duplicate.")
    }

    fileprivate static func tooDeep(_ line: Int) -> Self {
        Self(line, "The nesting exceeds the limit of \(YAMLValue.maxDepth) levels.")
    }

    /// Converts an error of Yams, whose own description quotes the file and so maybe a secret.
    fileprivate init(syntax error: any Error, in text: String) {
        switch error as? YamlError {
        case .parser(_, let problem, let mark, _)? where problem.hasPrefix("Maximum nesting"):
            self = .tooDeep(mark.line)
        case .scanner(let context, let problem, let mark, _)?,
            .parser(let context, let problem, let mark, _)?:
            let lines = text.utf8.split(separator: 10, omittingEmptySubsequences: false)
            let hasTab = lines.dropFirst(mark.line - 1).first?.contains(9) ?? false
            let origin = context.map { " \($0.text) that starts in line \($0.mark.line)" } ?? ""
            self.init(
                mark.line,
                "Invalid YAML: \(problem)\(origin). "
                    + (hasTab
                        ? "Indent with spaces instead of tabs."
                        : "Check the indentation, and quote values with special characters."))
        case .duplicatedKeysInMapping(let keys, let context)?:
            let key = (keys.first ?? "").replacingScalar(Expansion.star, with: "*")
            self = .duplicate(key, Self.line(repeating: key, at: context.mark, in: text))
        default: self.init(1, "The file cannot be read as YAML. Save it as UTF-8.")
        }
    }

    /// Returns the line that repeats a key, of which Yams reports only the first occurrence. That
    /// line is the result too if the keys of the mapping do not each start a line.
    private static func line(repeating key: String, at first: Mark, in text: String) -> Int {
        guard first.line > 0, first.column > 0 else { return 1 }
        let indentation = first.column - 1
        func startsWithKey(_ line: Substring.UTF8View) -> Bool {
            guard line.prefix(indentation).allSatisfy(" -".utf8.contains) else { return false }
            let rest = line.dropFirst(indentation)
            return [key, "\"\(key)\"", "'\(key)'"].contains {
                rest.starts(with: $0.utf8)
                    && rest.dropFirst($0.utf8.count).first { $0 != UInt8(ascii: " ") }
                        == UInt8(ascii: ":")
            }
        }
        let lines = text[...].utf8.split(separator: 10, omittingEmptySubsequences: false)
            .dropFirst(first.line - 1)
        guard lines.first.map(startsWithKey) == true,
            let index = lines.dropFirst().firstIndex(where: startsWithKey)
        else { return first.line }
        return index + 1
    }
}

extension String {
    fileprivate func replacingScalar(_ old: Unicode.Scalar, with new: Unicode.Scalar) -> String {
        guard unicodeScalars.contains(old) else { return self }
        return String(UnicodeScalarView(unicodeScalars.lazy.map { $0 == old ? new : $0 }))
    }
}

extension Unicode.Scalar {
    /// Whether the character may occur in a file without an escape sequence.
    var isAllowedInYAML: Bool {
        switch value {
        case 0x10FFFD: false
        case 9, 10, 13, 0x20...0x7E, 0x85, 0xA0...0xFFFD, 0x10000...: true
        default: false
        }
    }
}
