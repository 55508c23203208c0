import ClientCore
import KafkaText

/// A record filter: whitespace-separated terms, all of which must match.
///
///     dodo                    dodo in key, value or headers
///     key=42                  the key is 42
///     value:flew              flew in the value
///     header.source:web       web in the header source
///     .order.id=7             the value is JSON, or is decoded, and its field order.id is 7
///     .items[0].price >= 9.5  a comparison, and an array index
///     "two words"             quotes keep whitespace together
///
/// `:` matches a substring, ignoring case. The other operators compare the whole value.
package struct RecordFilter: Sendable {
    /// The maximum number of terms in a filter.
    package static let maxTerms = 20
    /// The maximum size of a filter in bytes.
    package static let maxBytes = 64 << 10

    /// A key or value as the filter sees it.
    package enum Decoded: Sendable {
        /// The JSON that a schema or a format yields.
        case json([UInt8])
        /// The record's own bytes.
        case raw
    }

    let terms: [FilterTerm]

    /// Whether every record matches.
    package var isEmpty: Bool { terms.isEmpty }

    /// - Throws: `FilterError` that names the invalid term or the exceeded limit.
    package init(_ text: String) throws(FilterError) {
        guard text.utf8.count <= Self.maxBytes else {
            throw FilterError(
                "the filter has \(text.utf8.count) bytes; the limit is \(Self.maxBytes)",
                remedy: "Use a shorter filter.")
        }
        var parser = FilterParser(text)
        terms = try parser.terms()
    }

    /// Returns whether a record matches all terms. `key` and `value` are called at most once, and
    /// only if a term needs them.
    package func matches(
        _ record: ConsumerRecord, key decodeKey: () -> Decoded, value decodeValue: () -> Decoded
    ) -> Bool {
        var key: Decoded?
        var value: Decoded?
        func isKey(_ term: FilterTerm) -> Bool {
            if key == nil { key = decodeKey() }
            if case .json(let json)? = key { return term.matches(json: json) }
            return record.withKey { term.matches($0) } ?? false
        }
        func isValue(_ term: FilterTerm) -> Bool {
            if value == nil { value = decodeValue() }
            if case .json(let json)? = value { return term.matches(json: json) }
            return record.withValue { term.matches($0) } ?? false
        }
        func isHeader(_ term: FilterTerm, _ name: String?) -> Bool {
            record.headers.contains { header in
                guard name?.hasSameBytes(as: header.key) ?? true else { return false }
                if name == nil, term.matches(text: header.key) { return true }
                guard let value = header.value else { return false }
                return term.matches(value.span)
            }
        }
        for term in terms {
            let isMatch =
                switch term.part {
                case .key: isKey(term)
                case .value: isValue(term)
                case .header(let name): isHeader(term, name)
                case .anywhere: isValue(term) || isKey(term) || isHeader(term, nil)
                }
            guard isMatch else { return false }
        }
        return true
    }

    /// Returns whether `bytes`, taken as the part that each term names, match all terms.
    package func matches(_ bytes: [UInt8]) -> Bool {
        terms.allSatisfy { $0.matches(bytes.span) }
    }
}

/// The reason why a filter is invalid.
package struct FilterError: Error, Sendable {
    /// One sentence that names the offending term.
    package let message: String
    /// How to correct the filter.
    package let remedy: String

    init(_ message: String, remedy: String) {
        self.message = message
        self.remedy = remedy
    }
}
