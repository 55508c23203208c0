/// A compiled `java.util.regex` pattern with its groups.
struct JavaProgram: Sendable {
    let program: PatternProgram
    let properties: UnicodeProperties
    /// The number of capturing groups.
    let groupCount: Int
    /// The numbers of the named groups.
    let groupNumbers: UTF8Dictionary<Int>
    let hasBackreferences: Bool

    /// - Throws: `DataError` for invalid or unsupported syntax, and beyond `maxSize`.
    init(
        _ text: String, dialect: PatternDialect, maxSize: Int, nestedWeight: Int
    ) throws(DataError) {
        var parser = PatternParser(text, dialect: dialect)
        do throws(PatternSyntaxError) {
            guard text.unicodeScalars.count <= 10 * maxSize else { throw .tooLarge }
            let node = try parser.parse()
            program = try PatternProgram(
                node, maxSize: maxSize, groupCount: parser.groupCount, nestedWeight: nestedWeight)
        } catch {
            throw DataError(
                error == .tooLarge
                    ? "the pattern is larger than the limit of \(maxSize)" : error.reason)
        }
        properties = parser.properties
        groupCount = parser.groupCount
        groupNumbers = parser.groupNumbers
        hasBackreferences = parser.highestBackreference > 0
    }

    /// Returns the text of each group, or nil for one that took no part in the match.
    ///
    /// - Parameter registers: the boundaries of group `n` at `2n` and `2n + 1`, or -1.
    func groups(_ registers: [Int], in input: PatternInput) -> [String?] {
        (0...groupCount).map { group in
            // Within a lookbehind, the end of a group is saved first.
            let first = registers[2 * group]
            let second = registers[2 * group + 1]
            guard first >= 0, second >= 0 else { return nil }
            return input.text(min(first, second)..<max(first, second))
        }
    }

    /// Expands a regex replacement template: `$1` and `${name}` become the text of that group, and
    /// a backslash escapes the next character.
    ///
    /// - Throws: `DataError` for a group that does not exist and, if `isStrict`, for a backslash at
    ///   the end.
    func expand(_ template: String, groups: [String?], isStrict: Bool) throws(DataError) -> String {
        var result = ""
        var rest = ArraySlice(template.unicodeScalars)
        while let scalar = rest.popFirst() {
            if scalar == "$" {
                result += groups[try takeGroup(&rest)] ?? ""
            } else if let literal = scalar == "\\" ? rest.popFirst() : scalar {
                result.unicodeScalars.append(literal)
            } else if isStrict {
                throw DataError("the replacement ends with a backslash")
            }
        }
        return result
    }

    /// Reads the group name or number after a `$` in a replacement, and returns the group's number.
    /// As in Java, another digit is consumed only if a group with the longer number exists.
    private func takeGroup(_ rest: inout ArraySlice<Unicode.Scalar>) throws(DataError) -> Int {
        if rest.first == "{", let end = rest.firstIndex(of: "}") {
            let name = String(String.UnicodeScalarView(rest[..<end].dropFirst()))
            rest = rest[(end + 1)...]
            guard let number = groupNumbers[name] else {
                throw DataError("RegexRouter: the regex has no group named \(name)")
            }
            return number
        }
        guard var number = rest.popFirst()?.decimalDigit else {
            throw DataError("RegexRouter: the replacement has no group number or name after $")
        }
        guard number <= groupCount else {
            throw DataError("RegexRouter: the regex has no group \(number)")
        }
        while let digit = rest.first?.decimalDigit, number * 10 + digit <= groupCount {
            number = number * 10 + digit
            rest.removeFirst()
        }
        return number
    }
}
