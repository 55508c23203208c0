import KafkaText

/// Parses the text of a `RecordFilter`, in time linear in its length.
struct FilterParser {
    private typealias Scalars = ArraySlice<Unicode.Scalar>
    private typealias Subject = (part: FilterTerm.Part, path: [FilterTerm.Step]?)

    private static let signs = Set("<>=!:".unicodeScalars)
    private static let quoting = "To search for it as text, put it in double quotes."

    private var rest: Scalars
    /// The input from the start of the current term, for messages.
    private var start: Scalars
    /// The characters that end a field name without quotes.
    private var ends = signs.union([".", "["])

    init(_ text: String) {
        rest = Array(text.unicodeScalars)[...]
        start = rest
    }

    /// Parses the whole input.
    mutating func terms() throws(FilterError) -> [FilterTerm] {
        var terms: [FilterTerm] = []
        skipWhitespace()
        while !rest.isEmpty {
            start = rest
            if let term = try term() { terms.append(term) }
            guard terms.count <= RecordFilter.maxTerms else {
                throw FilterError(
                    "the filter has more than \(RecordFilter.maxTerms) terms",
                    remedy: "Use fewer terms, or put a phrase in double quotes.")
            }
            skipWhitespace()
        }
        return terms
    }

    /// Parses the whole input as the fields of a `RecordPreview`.
    mutating func fields() throws(FilterError) -> [(name: String, path: [FilterTerm.Step])] {
        var fields: [(name: String, path: [FilterTerm.Step])] = []
        ends.insert(",")
        while true {
            rest = rest.drop { $0 == "," || $0.properties.isWhitespace }
            guard let first = rest.first else { return fields }
            start = rest
            var steps: [FilterTerm.Step] = []
            if first != ".", first != "[", !Self.signs.contains(first) { steps = [try member()] }
            steps += try path()
            let isEnded = rest.first.map { $0 == "," || $0.properties.isWhitespace } ?? true
            guard isEnded, !steps.isEmpty, fields.count < RecordFilter.maxTerms else {
                throw FilterError(
                    "cannot preview the field '\(Self.string(start.prefix(100)))'",
                    remedy: "List up to \(RecordFilter.maxTerms) paths, such as id, items[0].sku.")
            }
            let text = start[..<rest.startIndex].dropFirst(first == "." ? 1 : 0)
            fields.append((Self.string(text), steps))
        }
    }

    /// Returns nil for `AND`, which only separates terms.
    private mutating func term() throws(FilterError) -> FilterTerm? {
        if let subject = try subject() {
            let isSpaced = skipWhitespace()
            if let relation = relation() {
                if isSpaced { skipWhitespace() }
                return try condition(subject, relation)
            }
            guard subject.path == nil else {
                throw invalid(
                    "has no operator",
                    "Compare the field with =, !=, <, <=, >, >= or :, as in .order.id=7. "
                        + Self.quoting)
            }
        }
        rest = start
        return try plainText()
    }

    private mutating func condition(
        _ subject: Subject, _ relation: FilterTerm.Relation
    ) throws(FilterError) -> FilterTerm {
        if let next = rest.first, relation != .contains, "<>=~".unicodeScalars.contains(next) {
            throw invalid(
                "has an unknown operator",
                "Use =, !=, <, <=, >, >= or :, and quote a value that starts with one.")
        }
        if rest.first == "'" {
            throw invalid("has a single quote", "Put the text in double quotes.")
        }
        let (operand, isQuoted) = try word()
        // `key=` finds an empty key.
        let mayBeEmpty = relation == .equals && subject.path == nil
        guard !operand.isEmpty || isQuoted && relation != .contains || mayBeEmpty else {
            throw invalid(
                "has nothing after '\(relation.rawValue)'",
                "Add a value directly after the operator, or put a space on both sides of it.")
        }
        return FilterTerm(subject.part, path: subject.path, relation, operand)
    }

    /// Parses text to search for anywhere, and rejects a malformed condition.
    private mutating func plainText() throws(FilterError) -> FilterTerm? {
        let bare = rest.prefix { $0 != "\"" && !$0.properties.isWhitespace }
        let (text, isQuoted) = try word()
        if !isQuoted, ["AND", "&&"].contains(text) { return nil }
        if !isQuoted, ["OR", "||", "NOT"].contains(text) {
            throw invalid(
                "is not supported", "A record must match all terms. Search for each alternative.")
        }
        let name = bare.prefix {
            $0.properties.isAlphabetic || "0123456789_.[]".unicodeScalars.contains($0)
        }
        let after = bare.dropFirst(name.count)
        let compares = ["<", ">", "!=", "=="].contains { after.starts(with: $0.unicodeScalars) }
        let isOperator = !isQuoted && bare.allSatisfy(Self.signs.contains)
        let isOtherPath = ["$.", "(."].contains { bare.starts(with: $0.unicodeScalars) }
        guard !isOperator, !isOtherPath, name.isEmpty || !compares else {
            throw invalid(
                "is not a valid condition",
                "A field starts with a dot, as in .amount>100. " + Self.quoting)
        }
        return FilterTerm(.anywhere, .contains, text)
    }

    // MARK: Subjects

    /// Parses what precedes the operator. Returns nil if it names no part of a record.
    private mutating func subject() throws(FilterError) -> Subject? {
        if rest.first == "." { return (.value, try path()) }
        if take("header") {
            guard take(".") else { return (.header(nil), nil) }
            let name = try name(until: Self.signs)
            return name.isEmpty ? nil : (.header(name), nil)
        }
        let part: FilterTerm.Part
        if take("key") { part = .key } else if take("value") { part = .value } else { return nil }
        return (part, rest.first == "." || rest.first == "[" ? try path() : nil)
    }

    private mutating func path() throws(FilterError) -> [FilterTerm.Step] {
        var steps: [FilterTerm.Step] = []
        while true {
            if take("[") || take(".[") {
                if let index = try index() { steps.append(.index(index)) }
            } else if take(".") {
                steps.append(try member())
            } else {
                return steps
            }
        }
    }

    private mutating func member() throws(FilterError) -> FilterTerm.Step {
        let isQuoted = rest.first == "\""
        let name = try name(until: ends)
        guard isQuoted || !name.isEmpty else {
            throw invalid(
                "has a dot without a field name", "Write a path such as .order.id. " + Self.quoting)
        }
        return .member(name)
    }

    /// Parses the rest of `[3]`. Returns nil for `[]` and `[*]`, which stand for every element.
    private mutating func index() throws(FilterError) -> Int? {
        if take("]") || take("*]") { return nil }
        let digits = rest.prefix { $0 != "]" && !$0.properties.isWhitespace }
        rest = rest.dropFirst(digits.count)
        guard let index = Int32(Self.string(digits)), take("]") else {
            throw invalid(
                "has an invalid array index",
                "Write [0] for the first element, [-1] for the last, or [*] for any.")
        }
        return Int(index)
    }

    private mutating func name(until ends: Set<Unicode.Scalar>) throws(FilterError) -> String {
        if rest.first == "\"" { return try quoted() }
        let name = rest.prefix { !ends.contains($0) && !$0.properties.isWhitespace }
        rest = rest.dropFirst(name.count)
        return Self.string(name)
    }

    // MARK: Tokens

    private mutating func relation() -> FilterTerm.Relation? {
        if take("==") { return .equals }
        return FilterTerm.Relation.allCases.first { take($0.rawValue) }
    }

    /// Reads up to the next whitespace outside quotes.
    private mutating func word() throws(FilterError) -> (text: String, isQuoted: Bool) {
        var text = ""
        var isQuoted = false
        while let next = rest.first, !next.properties.isWhitespace {
            if next == "\"" {
                text += try quoted()
                isQuoted = true
            } else {
                text.unicodeScalars.append(rest.removeFirst())
            }
        }
        return (text, isQuoted)
    }

    /// Reads a string in double quotes, in which a backslash escapes the next character.
    private mutating func quoted() throws(FilterError) -> String {
        var text = ""
        rest.removeFirst()
        while let next = rest.popFirst() {
            if next == "\"" { return text }
            guard let scalar = next == "\\" ? rest.popFirst() : next else { break }
            text.unicodeScalars.append(scalar)
        }
        throw invalid("has no closing quote", "Add one. Inside quotes, write \\\" for a quote.")
    }

    private mutating func take(_ text: String) -> Bool {
        guard rest.starts(with: text.unicodeScalars) else { return false }
        rest = rest.dropFirst(text.unicodeScalars.count)
        return true
    }

    /// Returns whether there was any whitespace.
    @discardableResult private mutating func skipWhitespace() -> Bool {
        let before = rest.count
        rest = rest.drop(while: \.properties.isWhitespace)
        return rest.count < before
    }

    private static func string(_ scalars: Scalars) -> String {
        String(String.UnicodeScalarView(scalars))
    }

    private func invalid(_ problem: String, _ remedy: String) -> FilterError {
        var term = start[..<rest.startIndex]
        if term.last?.properties.isWhitespace != true {
            term += rest.prefix { !$0.properties.isWhitespace }
        }
        let shown = Self.string(term.prefix(100)).javaTrimmed
        return FilterError("the filter term '\(shown)' \(problem)", remedy: remedy)
    }
}
