import KafkaConfig
import KafkaText

/// A regular expression with which a config or a signal selects schemas, tables and columns.
package struct NamePattern: Sendable, Equatable {
    /// The pattern as written.
    package let text: String
    /// Nil for a plain name, which is compared directly because configs list hundreds of them.
    private let compiled: JavaPattern?

    /// Compiles a pattern.
    ///
    /// - Throws: `DataError`, which quotes the pattern, if it is invalid.
    package init(_ text: String) throws(DataError) {
        self.text = text
        guard !text.utf8.allSatisfy(Self.isPlain) else {
            compiled = nil
            return
        }
        var problem = JavaPattern.problem(in: text)
        if problem == PatternSyntaxError.unbalancedBrace.reason {
            let remedy = #"Write a comma within a pattern as \, and a literal brace as \{"#
            throw DataError("'\(text)' has an unbalanced brace. \(remedy)")
        }
        // Reject POSIX classes: Java reads `[[:digit:]]` as a list of characters, so the filter
        // would silently match the wrong names.
        if text.contains("[:"), text.contains(#/\[:\^?[a-z]+:\]/#) {
            problem = #"write a POSIX class as in Java, such as \p{Digit}"#
        }
        if let problem {
            throw DataError("'\(text)' is not a valid regular expression: \(problem)")
        }
        compiled = try JavaPattern("(?iU)" + text)
    }

    package static func == (a: NamePattern, b: NamePattern) -> Bool {
        a.text.hasSameBytes(as: b.text)
    }

    /// Returns whether the whole name matches, ignoring case but not Unicode normalization.
    package func matches(_ name: String) -> Bool {
        if let compiled { return compiled.matches(name) }
        return name.unicodeScalars.elementsEqual(text.utf8) { scalar, byte in
            if byte == UInt8(ascii: ".") { return scalar != "\n" && scalar != "\r" }
            return scalar.value == UInt32(byte)
                || (Self.isLetter(byte) && scalar.value == UInt32(byte ^ 32))
        }
    }

    private static func isLetter(_ byte: UInt8) -> Bool { (97...122).contains(byte | 32) }

    private static func isPlain(_ byte: UInt8) -> Bool {
        isLetter(byte) || (48...57).contains(byte) || "_.-".utf8.contains(byte)
    }

    /// Splits a list at its commas. As in Debezium, `\,` is a comma within a pattern.
    package static func split(_ text: String) -> [String] {
        guard !text.javaTrimmed.isEmpty else { return [] }
        var patterns: [String] = []
        var pattern = String.UnicodeScalarView()
        var isEscaped = false
        for scalar in text.unicodeScalars {
            if scalar == ",", !isEscaped {
                patterns.append(String(pattern))
                pattern.removeAll()
                continue
            }
            if scalar == "," { pattern.removeLast() }
            pattern.append(scalar)
            isEscaped = scalar == "\\" && !isEscaped
        }
        return (patterns + [String(pattern)]).map { $0.javaTrimmed }
    }
}

extension [NamePattern] {
    /// Returns whether any pattern matches the name.
    package func match(_ name: String) -> Bool { contains { $0.matches(name) } }
}

/// An include list and an exclude list.
package struct NameFilter: Sendable {
    /// Empty to include every name.
    package var included: [NamePattern] = []
    package var excluded: [NamePattern] = []

    /// Creates a filter that every name passes.
    package static let all = NameFilter()

    /// Returns whether a name is included and not excluded.
    package func passes(_ name: String) -> Bool {
        (included.isEmpty || included.match(name)) && !excluded.match(name)
    }
}
