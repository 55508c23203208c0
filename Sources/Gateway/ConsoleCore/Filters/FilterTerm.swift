import KafkaText

/// One condition of a `RecordFilter`.
struct FilterTerm: Sendable, Equatable {
    /// The part of a record that a term tests.
    enum Part: Sendable, Equatable {
        case anywhere
        case key
        case value
        /// The header with this name; nil for any header.
        case header(String?)
    }

    /// A step of a path into JSON.
    enum Step: Sendable, Equatable {
        /// A member of an object. In an array, it applies to every element.
        case member(String)
        /// An element of an array; a negative index counts from the end.
        case index(Int)
    }

    /// How a value is compared with the operand. Longer spellings are listed first.
    enum Relation: String, Sendable, CaseIterable {
        case atLeast = ">="
        case atMost = "<="
        case differs = "!="
        case greater = ">"
        case less = "<"
        case equals = "="
        case contains = ":"
    }

    let part: Part
    /// The path to a field of the part; nil tests the part's bytes.
    let path: [Step]?
    let relation: Relation
    private let operand: [UInt8]
    private let search: ByteSearch?
    private let number: ExactNumber?
    private let instant: ISOInstant?

    init(_ part: Part, path: [Step]? = nil, _ relation: Relation, _ operand: String) {
        self.part = part
        self.path = path
        self.relation = relation
        self.operand = Array(operand.utf8)
        search = relation == .contains ? ByteSearch(for: operand.utf8) : nil
        number = ExactNumber(operand.utf8)
        instant = number == nil ? ISOInstant(operand, .partial) : nil
    }

    /// Returns whether a part matches. With a path, the part must be valid JSON; no tree is built.
    func matches(_ bytes: Span<UInt8>) -> Bool {
        guard let path else {
            if let search { return search.isFound(in: bytes) }
            return compare(bytes.copied, isNumber: false)
        }
        var reader = JSONReader(bytes)
        do {
            let isFound = try matches(path[...], &reader)
            try reader.end()
            return isFound
        } catch { return false }
    }

    /// Returns whether a decoded part matches. A JSON string is compared without its quotes.
    func matches(json: [UInt8]) -> Bool {
        if path == nil, json.first == .quote, let text = (try? JSONValue(parsing: json))?.string {
            return matches(text: text)
        }
        return matches(json.span)
    }

    /// Returns whether a string has the term's relation to its operand.
    func matches(text: String, isNumber: Bool = false) -> Bool {
        let bytes = Array(text.utf8)
        if let search { return search.isFound(in: bytes.span) }
        return compare(bytes, isNumber: isNumber)
    }

    /// Only JSON numbers and times are equal by value, so the string `007` does not equal `7`.
    private func compare(_ bytes: [UInt8], isNumber: Bool) -> Bool {
        if relation == .equals || relation == .differs {
            // An operand without a time of day, such as `2024-1`, may be an identifier.
            let isTime = path != nil && instant != nil && operand.contains(UInt8(ascii: ":"))
            let isSame =
                bytes == operand || isNumber && number != nil && ExactNumber(bytes) == number
                || isTime && order(of: bytes) == 0
            return isSame == (relation == .equals)
        }
        guard let order = order(of: bytes) else { return false }
        switch relation {
        case .greater: return order > 0
        case .atLeast: return order >= 0
        case .less: return order < 0
        default: return order <= 0
        }
    }

    /// Returns the sign of the value minus the operand, or nil if the operand is a number or a time
    /// and the value is not.
    private func order(of bytes: [UInt8]) -> Int? {
        if let number { return ExactNumber(bytes).map { $0 == number ? 0 : $0 < number ? -1 : 1 } }
        guard let instant else {
            return bytes == operand ? 0 : bytes.lexicographicallyPrecedes(operand) ? -1 : 1
        }
        guard let time = ISOInstant(String(decoding: bytes.prefix(64), as: UTF8.self), .partial)
        else { return nil }
        let isEarlier = (time.seconds, time.nanoseconds) < (instant.seconds, instant.nanoseconds)
        return time == instant ? 0 : isEarlier ? -1 : 1
    }

    /// Consumes one value, and returns whether it has a match at `path`.
    private func matches(
        _ path: ArraySlice<Step>, _ reader: inout JSONReader
    ) throws(DataError) -> Bool {
        switch reader.peek() {
        case .bracket: return try matchesArray(path, &reader)
        case .brace:
            var isFound = false
            var isFirst = true
            try reader.open(.brace)
            while try reader.next(until: .closingBrace, isFirst: &isFirst) {
                let name = try reader.name()
                if case .member(let wanted)? = path.first, wanted.hasSameBytes(as: name) {
                    isFound = try matches(path.dropFirst(), &reader)
                } else {
                    try reader.skip()
                }
            }
            // An object differs from every operand, as in `.address != null`.
            return path.isEmpty ? relation == .differs : isFound
        default:
            let (text, isNumber) = try reader.scalar()
            if text == "null", ![.equals, .differs, .contains].contains(relation) { return false }
            return path.isEmpty && matches(text: text, isNumber: isNumber)
        }
    }

    private func matchesArray(
        _ path: ArraySlice<Step>, _ reader: inout JSONReader
    ) throws(DataError) -> Bool {
        var index: Int?
        if case .index(let given)? = path.first { index = given }
        var results: [Bool] = []
        var isFirst = true
        try reader.open(.bracket)
        while try reader.next(until: .closingBracket, isFirst: &isFirst) {
            results.append(try matches(index == nil ? path : path.dropFirst(), &reader))
        }
        guard let index else { return results.contains(true) }
        let position = index < 0 ? results.count + index : index
        return results.indices.contains(position) && results[position]
    }
}

extension JSONReader {
    /// Reads a value that is not an array or object, and returns it as a string.
    fileprivate mutating func scalar() throws(DataError) -> (text: String, isNumber: Bool) {
        switch peek() {
        case .quote: return (try string(), false)
        case UInt8(ascii: "t"), UInt8(ascii: "f"): return ("\(try boolean())", false)
        case UInt8(ascii: "n") where null(): return ("null", false)
        default:
            let number = try number()
            return (text(number), true)
        }
    }
}
