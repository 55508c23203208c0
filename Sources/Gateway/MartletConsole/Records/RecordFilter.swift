import KafkaText
import MartletClient

/// A record filter: whitespace-separated terms, all of which must match.
///
///     dodo                    dodo in key, value or headers
///     key=42                  the key is 42
///     value:flew              flew in the value
///     header.source:web       web in the header source
///     .order.id=7             the value is JSON, or has a schema, and its field order.id is 7
///     "two words"             quotes keep blanks together
///
/// `:` matches a substring, ignoring ASCII case; `=` requires an exact match.
struct RecordFilter: Sendable {
    /// The maximum number of terms in a filter.
    static let maxTerms = 20
    /// The maximum size of a filter in bytes.
    static let maxBytes = 64 << 10

    enum Part: Sendable, Equatable {
        case anywhere
        case key
        case value
        /// The header with this name; nil for any header.
        case header(String?)
        /// A field of a JSON value, given by its path.
        case field([String])
    }
    struct Term: Sendable, Equatable {
        let part: Part
        /// The bytes to match, in lower case for a substring search and unchanged for an exact
        /// match.
        let text: [UInt8]
        /// The prepared substring search; nil for a term that requires an exact match.
        private let search: ByteSearch?

        init(part: Part, text: [UInt8], isWhole: Bool) {
            self.part = part
            self.text = text
            search = isWhole ? nil : ByteSearch(for: text)
        }
    }
    let terms: [Term]

    var isEmpty: Bool { terms.isEmpty }

    /// - Throws: `ConsoleError` 400 that names an empty term.
    init(_ text: String) throws(ConsoleError) {
        guard text.utf8.count <= Self.maxBytes else {
            throw ConsoleError(
                400, "the filter has \(text.utf8.count) bytes; the limit is \(Self.maxBytes)",
                remedy: "Use a shorter filter.")
        }
        let words = Self.words(text)
        guard words.count <= Self.maxTerms else {
            throw ConsoleError(400, "the filter has more than \(Self.maxTerms) terms")
        }
        var terms: [Term] = []
        for word in words { terms.append(try Self.term(word)) }
        self.terms = terms
    }

    /// Splits at whitespace outside quotes. `\"` is a literal quote.
    private static func words(_ text: String) -> [(text: String, quoteAt: Int?)] {
        var words: [(text: String, quoteAt: Int?)] = []
        var word = ""
        var quoteAt: Int?
        var isQuoted = false
        var isEscaped = false
        for character in text {
            if isEscaped {
                word.append(character)
                isEscaped = false
            } else if character == "\\", isQuoted {
                isEscaped = true
            } else if character == "\"" {
                if !isQuoted, quoteAt == nil { quoteAt = word.count }
                isQuoted.toggle()
            } else if character.isWhitespace, !isQuoted {
                if !word.isEmpty || quoteAt != nil { words.append((word, quoteAt)) }
                (word, quoteAt) = ("", nil)
            } else {
                word.append(character)
            }
        }
        if !word.isEmpty || quoteAt != nil { words.append((word, quoteAt)) }
        return words
    }

    private static func term(
        _ word: (text: String, quoteAt: Int?)
    ) throws(ConsoleError) -> Term {
        // Quoted characters are never parsed as the name of a part.
        let head = word.text.prefix(word.quoteAt ?? .max)
        guard let sign = head.firstIndex(where: { $0 == ":" || $0 == "=" }),
            let part = part(word.text[..<sign])
        else { return Term(part: .anywhere, text: lowered(word.text), isWhole: false) }
        let isWhole = word.text[sign] == "="
        let text = String(word.text[word.text.index(after: sign)...])
        guard isWhole || !text.isEmpty else {
            throw ConsoleError(
                400, "the filter term '\(word.text)' has no search text",
                remedy: "Add the text to search for after the colon.")
        }
        return Term(part: part, text: isWhole ? Array(text.utf8) : lowered(text), isWhole: isWhole)
    }

    /// Parses the prefix of a filter term, such as `key` or `header.NAME`. Returns nil if it names
    /// no part of a record; the colon or equals sign is then ordinary text.
    private static func part(_ name: Substring) -> Part? {
        switch name {
        case "key": return .key
        case "value": return .value
        case "header": return .header(nil)
        default: break
        }
        if name.hasPrefix("header."), name.count > 7 { return .header(String(name.dropFirst(7))) }
        guard name.hasPrefix("."), name.count > 1 else { return nil }
        return .field(name.dropFirst().split(separator: ".").map(String.init))
    }

    private static func lowered(_ text: String) -> [UInt8] { text.utf8.map(\.lowered) }

    // MARK: Matching

    /// - Parameter schemas: if given, keys and values with a schema are searched as JSON.
    func matches(_ record: ConsumerRecord, _ schemas: SchemaReader? = nil) -> Bool {
        guard !terms.isEmpty else { return true }
        lazy var key = schemas.flatMap { schemas in record.key.flatMap { schemas($0)?.json } }
        lazy var value = schemas.flatMap { schemas in record.value.flatMap { schemas($0)?.json } }
        func isKey(_ term: Term) -> Bool {
            if let key { return term.matches(key.span) }
            return record.withKey { term.matches($0) } ?? false
        }
        func isValue(_ term: Term) -> Bool {
            if let value { return term.matches(value.span) }
            return record.withValue { term.matches($0) } ?? false
        }
        return terms.allSatisfy { term in
            switch term.part {
            case .key: return isKey(term)
            case .value: return isValue(term)
            case .header(let name):
                return record.headers.contains { header in
                    (name?.hasSameBytes(as: header.key) ?? true)
                        && term.matches(header, byName: name == nil)
                }
            case .field(let path):
                if let value { return term.matches(path, in: value.span) }
                return record.withValue { term.matches(path, in: $0) } ?? false
            case .anywhere:
                return isValue(term) || isKey(term)
                    || record.headers.contains { term.matches($0, byName: true) }
            }
        }
    }
}

extension RecordFilter.Term {
    func matches(_ bytes: Span<UInt8>) -> Bool {
        if let search { return search.isFound(in: bytes) }
        return bytes.count == text.count && text.indices.allSatisfy { bytes[$0] == text[$0] }
    }

    /// Returns whether `json` is valid JSON with a matching value at `path`. No tree is built.
    func matches(_ path: [String], in json: Span<UInt8>) -> Bool {
        var reader = JSONReader(json)
        do {
            let isFound = try matches(path[...], &reader)
            try reader.end()
            return isFound
        } catch { return false }
    }

    /// Consumes one value. Every element of an array on the path is searched.
    private func matches(
        _ path: ArraySlice<String>, _ reader: inout JSONReader
    ) throws(DataError) -> Bool {
        var isFound = false
        var isFirst = true
        switch reader.peek() {
        case .bracket:
            try reader.open(.bracket)
            while try reader.next(until: .closingBracket, isFirst: &isFirst) {
                if try matches(path, &reader) { isFound = true }
            }
        case .brace:
            try reader.open(.brace)
            while try reader.next(until: .closingBrace, isFirst: &isFirst) {
                let name = try reader.name()
                if path.first?.hasSameBytes(as: name) == true {
                    isFound = try matches(path.dropFirst(), &reader)
                } else {
                    try reader.skip()
                }
            }
        default:
            let text = try reader.scalarText()
            if path.isEmpty {
                let bytes = Array(text.utf8)
                isFound = matches(bytes.span)
            }
        }
        return isFound
    }

    fileprivate func matches(_ header: RecordHeader, byName: Bool) -> Bool {
        if byName, matches(Array(header.key.utf8).span) { return true }
        guard let value = header.value else { return false }
        return matches(value.span)
    }
}

extension JSONReader {
    /// Reads a value that is not an array or object, and returns it as a string.
    fileprivate mutating func scalarText() throws(DataError) -> String {
        switch peek() {
        case .quote: return try string()
        case UInt8(ascii: "t"), UInt8(ascii: "f"): return "\(try boolean())"
        case UInt8(ascii: "n") where null(): return "null"
        default:
            let number = try number()
            if let small = number.small { return "\(small)" }
            return number.isWhole ? text(number) : "\(double(number))"
        }
    }
}
