import KafkaText
import MartletConnect

/// The replacements that `regex.patterns` and `regex.replacements` make in each record's value.
struct BodyReplacements {
    private var rules: [(pattern: JavaBacktrackingPattern, replacement: String)] = []

    /// - Throws: `DataError` for an invalid pattern, or if a pattern has no replacement.
    init(_ settings: HTTPSinkSettings) throws(DataError) {
        guard !settings.replacedPatterns.isEmpty else { return }
        let patterns = settings.replacedPatterns.split(separator: settings.patternSeparator)
        let replacements = settings.replacements.split(
            separator: settings.patternSeparator, omittingEmptySubsequences: false)
        guard patterns.count == replacements.count else {
            throw DataError(
                "it has \(patterns.count) entries, but regex.replacements has \(replacements.count)"
            )
        }
        for (pattern, replacement) in zip(patterns, replacements) {
            rules.append((try JavaBacktrackingPattern(String(pattern)), String(replacement)))
        }
    }

    /// Whether there is nothing to replace.
    var isEmpty: Bool { rules.isEmpty }

    /// Returns a record's content with the replacements applied.
    ///
    /// - Throws: `DataError` for an invalid replacement, or if matching exceeds its work limit.
    func apply(to content: [UInt8], topic: String, key: String) throws(DataError) -> [UInt8] {
        func literal(_ text: String) -> String {
            text.replacing("\\", with: "\\\\").replacing("$", with: "\\$")
        }
        var text = String(decoding: content, as: UTF8.self)
        for rule in rules {
            let template = rule.replacement.replacing("${topic}", with: literal(topic))
                .replacing("${key}", with: literal(key))
            guard let replaced = rule.pattern.replacing(in: text, with: template, all: true) else {
                throw DataError(
                    "cannot apply regex.replacements=\(rule.replacement): it names a missing group, "
                        + "or its pattern needs too many steps for this record")
            }
            text = replaced
        }
        return Array(text.utf8)
    }
}
