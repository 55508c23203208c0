import KafkaConfig
import KafkaText

/// The regular expressions with which a config selects schemas, tables and columns.
enum NamePattern {
    /// Splits a list at its commas. As in Debezium, `\,` is a comma within a pattern.
    static func list(_ text: String) -> [String] {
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

    /// Returns one validation error for each pattern that does not compile.
    static func errors(in patterns: [String], key: String) -> [(key: String, error: String)] {
        patterns.compactMap { pattern in
            var problem = JavaPattern.problem(in: pattern)
            if problem == PatternSyntaxError.unbalancedBrace.reason {
                let remedy = #"Write a comma within a pattern as \, and a literal brace as \{"#
                return (key, "\(key): '\(pattern)' has an unbalanced brace. \(remedy)")
            }
            // Reject POSIX classes: Java reads `[[:digit:]]` as a list of characters, so the filter
            // would silently match the wrong names.
            if pattern.contains(#/\[:\^?[a-z]+:\]/#) {
                problem = #"write a POSIX class as in Java, such as \p{Digit}"#
            }
            return problem.map {
                (key, "\(key): '\(pattern)' is not a valid regular expression: \($0)")
            }
        }
    }
}

extension String {
    /// Whether the whole string matches a pattern, ignoring case but not Unicode normalization.
    /// An invalid pattern, which validation rejects, matches nothing.
    func matches(_ pattern: String) -> Bool {
        // Compare plain names directly, ignoring case and with `.` as a wildcard, because compiling
        // a regular expression is slow.
        if pattern.isPlainName, isPlainName {
            return utf8.elementsEqual(pattern.utf8) {
                $1 == UInt8(ascii: ".") || $0 | 32 == $1 | 32
            }
        }
        return (try? JavaPattern("(?iU)" + pattern))?.matches(self) ?? false
    }

    /// Whether the string has only ASCII letters, digits, underscores and dots.
    private var isPlainName: Bool {
        unicodeScalars.allSatisfy {
            $0.isASCII
                && ($0.properties.isAlphabetic || ("0"..."9").contains($0) || $0 == "_"
                    || $0 == ".")
        }
    }
}
