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

    /// One login module of an entry.
    public struct Module: Sendable, Equatable {
        /// The module's Java class.
        public let className: String
        /// How its result counts.
        public let flag: ControlFlag
        /// Its options, with `${property}` expanded. The last value of a repeated name wins.
        public let options: UTF8Dictionary<String>
    }

    private var entries = UTF8Dictionary<[Module]>()

    /// Parses a file.
    ///
    /// - Parameter properties: the values for `${property}` in option values.
    /// - Throws: `DataError` with the line number. It never quotes the file, which holds passwords.
    public init(_ text: String, properties: JavaSystemProperties) throws(DataError) {
        var tokens = JAASTokenizer(text, .file)
        while !(try tokens.take(.end)) {
            let name = try tokens.text("the name of an entry")
            guard entries[name] == nil else { throw tokens.error("an entry is defined twice") }
            try tokens.expect("{")
            var modules: [Module] = []
            while !(try tokens.take(.symbol("}"))) {
                let (className, flag, pairs) = try tokens.module { Self.expand($0, properties) }
                var options = UTF8Dictionary<String>()
                for (name, value) in pairs { options[name] = value }
                modules.append(Module(className: className, flag: flag, options: options))
            }
            try tokens.expect(";")
            entries[name] = modules
        }
    }

    /// Returns the modules of an entry. As in Java, the entry `other` stands in for one that is
    /// missing or empty. The result is empty if neither exists.
    public func modules(for name: String) -> [Module] {
        if let modules = entries[name], !modules.isEmpty { return modules }
        return entries["other"] ?? []
    }

    /// Replaces `${name}` with that Java system property and `${/}` with a slash, and leaves
    /// `${{…}}` unchanged. Returns nil if a property is not set.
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
        return String(decoding: result + rest, as: UTF8.self)
    }
}
