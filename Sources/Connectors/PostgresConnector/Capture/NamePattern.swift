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

    /// Whether a `{` starts no quantifier. Java rejects that, but Swift matches it literally.
    private static func hasUnbalancedBrace(_ pattern: String) -> Bool {
        let escapes = #/\\Q.*?(?:\\E|$)|\\[pPxN]\{[^}]*\}|\\./#
        let classesAndQuantifiers = #/\[\^?\]?[^\]]*\]|\{[0-9]+(?:,[0-9]*)?\}/#
        return pattern.contains("{")
            && pattern.replacing(escapes, with: "_").replacing(classesAndQuantifiers, with: "_")
                .contains("{")
    }

    /// Returns one validation error for each pattern that does not compile.
    static func errors(in patterns: [String], key: String) -> [(key: String, error: String)] {
        patterns.compactMap { pattern in
            if hasUnbalancedBrace(pattern) {
                let remedy = #"Write a comma within a pattern as \, and a literal brace as \{"#
                return (key, "\(key): '\(pattern)' has an unbalanced brace. \(remedy)")
            }
            do { _ = try Regex(pattern) } catch {
                return (key, "\(key): '\(pattern)' is not a valid regular expression")
            }
            return nil
        }
    }
}

extension String {
    /// Whether the whole string matches a pattern, ignoring case but not Unicode normalization.
    /// An invalid pattern, which validation rejects, matches nothing.
    func matches(_ pattern: String) -> Bool {
        // Most patterns are plain names, and compiling a regular expression is slow.
        if pattern.isPlainName, isPlainName {
            return utf8.elementsEqual(pattern.utf8) {
                $1 == UInt8(ascii: ".") || $0 | 32 == $1 | 32
            }
        }
        guard let regex = try? Regex(pattern).ignoresCase().matchingSemantics(.unicodeScalar)
        else { return false }
        return (try? regex.wholeMatch(in: self)) != nil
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
