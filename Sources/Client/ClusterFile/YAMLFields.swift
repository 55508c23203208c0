import KafkaText

/// Typed access to values. `what` is the subject of the error message, such as `'partitions'`.
extension YAMLValue {
    func text(_ what: String) throws(ClusterFileError) -> String {
        if case .text(let text) = content { return text }
        guard case .null = content else {
            throw .init(line, "\(what) must be a single value. Quote one that starts with { or [.")
        }
        throw .init(line, "\(what) has no value. Add one, or quote it if it is empty or null.")
    }

    /// Returns a decimal integer.
    func integer<Number: FixedWidthInteger>(
        _ what: String, _ range: ClosedRange<Number>
    ) throws(ClusterFileError) -> Number {
        let text = try text(what)
        guard let number = Number(text), range.contains(number), String(number) == text else {
            throw .init(
                line,
                "\(what) must be an integer from \(range.lowerBound) to \(range.upperBound), in "
                    + "digits without a leading zero, not '\(text)'.")
        }
        return number
    }

    /// Returns the case with this name, ignoring case, hyphens and underscores.
    func choice<Choice: CaseIterable>(
        _ what: String, _ name: (Choice) -> String
    ) throws(ClusterFileError) -> Choice {
        func letters(_ text: String) -> String { text.lowercased().filter { !"-_".contains($0) } }
        let text = try text(what)
        let wanted = letters(text)
        guard let found = Choice.allCases.first(where: { letters(name($0)) == wanted }) else {
            let names = Choice.allCases.map(name).joined(separator: ", ")
            throw .init(line, "\(what) must be one of \(names), not '\(text)'.")
        }
        return found
    }

    func flag(_ what: String) throws(ClusterFileError) -> Bool {
        let text = try text(what)
        guard let flag = Bool(text.lowercased()) else {
            throw .init(line, "\(what) must be true or false, not '\(text)'.")
        }
        return flag
    }

    /// Returns the elements of a list that is not empty, or a single value as the only element.
    func oneOrMore(_ what: String) throws(ClusterFileError) -> [YAMLValue] {
        guard case .list(let values) = content else { return [self] }
        guard !values.isEmpty else { throw .init(line, "\(what) must not be empty.") }
        return values
    }

    /// Returns the members of a mapping; none for `null`.
    func members(_ what: String) throws(ClusterFileError) -> [Member] {
        switch content {
        case .null: return []
        case .map(let members): return members
        default: throw .init(line, "\(what) must be a mapping of the form 'key: value'.")
        }
    }
}

/// A mapping with a fixed set of keys.
struct YAMLFields {
    let line: Int
    private let what: String
    private let members: [YAMLValue.Member]

    /// - Throws: for a key that is not one of `keys`.
    init(_ value: YAMLValue, _ what: String, _ keys: [String]) throws(ClusterFileError) {
        line = value.line
        self.what = what
        members = try value.members(what)
        if let unknown = members.first(where: { !keys.contains($0.key) }) {
            throw .init(
                unknown.line,
                "\(what) has the unknown key '\(unknown.key)'. The keys are "
                    + "\(keys.joined(separator: ", ")).")
        }
    }

    subscript(key: String) -> YAMLValue? { members.first { $0.key == key }?.value }

    func required(_ key: String) throws(ClusterFileError) -> YAMLValue {
        guard let value = self[key] else { throw .init(line, "\(what) needs the key '\(key)'.") }
        return value
    }

    /// Returns a required value that is not empty.
    func name(_ key: String) throws(ClusterFileError) -> String {
        let value = try required(key)
        let text = try value.text("'\(key)'")
        guard !text.isEmpty else { throw .init(value.line, "'\(key)' must not be empty.") }
        return text
    }
}
