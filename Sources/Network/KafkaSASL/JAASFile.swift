public import KafkaText

/// A JAAS login configuration file, in the syntax of Java's `javax.security.auth.login`:
///
///     KafkaConnect {
///         com.example.LoginModule required file="${config.dir}/users"; // a comment
///     };
public struct JAASFile: Sendable {
    /// How the result of a login module counts toward the overall result.
    public enum ControlFlag: String, Sendable {
        case required, requisite, sufficient, optional
    }

    private var entries = UTF8Dictionary<[Module]>()

    /// Parses a file.
    ///
    /// - Parameter properties: the values for `${property}` in option values.
    /// - Throws: `DataError` with the line number. It never quotes the file, which holds passwords.
    public init(_ text: String, properties: JavaSystemProperties) throws(DataError) {
        var tokens = JAASTokenizer(text, .file)
        var hasUnnamedEntry = false
        while !tokens.take(.end) {
            // Java accepts any token as the name. An entry without a textual name cannot be used.
            let name: String? =
                switch tokens.next() {
                case .text(let name), .singleQuoted(let name): name
                default: nil
                }
            let isRepeated = if let name { entries[name] != nil } else { hasUnnamedEntry }
            guard !isRepeated else { throw tokens.error("an entry is defined twice") }
            try tokens.expect("{")
            var modules: [Module] = []
            while !tokens.take(.symbol("}")) {
                modules.append(try tokens.module { Self.expand($0, properties) })
            }
            try tokens.expect(";")
            if let name { entries[name] = modules } else { hasUnnamedEntry = true }
        }
    }

    /// Returns the modules of the first of the entries that exists and is not empty, or none.
    public func modules(ofFirst names: [String]) -> [Module] {
        names.compactMap { entries[$0] }.first { !$0.isEmpty } ?? []
    }

    /// Returns the modules of an entry. As in Java, the entry `other` stands in for one that is
    /// missing or empty. The result is empty if neither exists.
    public func modules(for name: String) -> [Module] { modules(ofFirst: [name, "other"]) }

    /// Replaces `${name}` with that Java system property and `${/}` with a slash, and leaves
    /// `${{…}}` unchanged. Returns nil if a property is not set, or nothing remains.
    private static func expand(_ value: String, _ properties: JavaSystemProperties) -> String? {
        var result: [UInt8] = []
        var rest = Array(value.utf8)[...]
        while let start = rest.firstRange(of: Array("${".utf8)) {
            let isLiteral = rest[start.upperBound...].first == UInt8(ascii: "{")
            let closing = Array((isLiteral ? "}}" : "}").utf8)
            guard let end = rest[start.upperBound...].firstRange(of: closing) else { break }
            if isLiteral {
                result += rest[..<end.upperBound]
            } else {
                let name = String(decoding: rest[start.upperBound..<end.lowerBound], as: UTF8.self)
                guard let text = name == "/" ? name : properties[name] else { return nil }
                result += rest[..<start.lowerBound]
                result += text.utf8
            }
            rest = rest[end.upperBound...]
        }
        guard value.isEmpty || !(result.isEmpty && rest.isEmpty) else { return nil }
        return String(decoding: result + rest, as: UTF8.self)
    }
}
