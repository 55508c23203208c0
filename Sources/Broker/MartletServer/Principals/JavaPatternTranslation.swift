/// Rewrites a `java.util.regex` pattern for ICU, whose syntax is similar but whose defaults differ.
///
/// In Java `\w`, `\d`, `\s`, the POSIX classes and `(?i)` cover only ASCII. ICU extends them to
/// Unicode, which would map subjects to users that Apache Kafka does not map them to.
struct JavaPatternTranslation {
    /// The equivalent ICU pattern, in which no group is named.
    private(set) var icu = ""
    /// The number of each named group.
    private(set) var groupNumbers: [String: Int] = [:]
    private var rest: ArraySlice<Unicode.Scalar>
    private var flags: Set<Unicode.Scalar> = []
    /// The flags to restore at the end of each open group.
    private var outerFlags: [Set<Unicode.Scalar>] = []
    private var groupCount = 0

    private struct SyntaxError: Error {}

    /// `nil` for a malformed pattern. ICU finds further errors when it compiles the result.
    init?(_ pattern: String) {
        rest = ArraySlice(pattern.unicodeScalars)
        do throws(SyntaxError) {
            while let scalar = next() {
                let part = try translate(scalar)
                icu += part
            }
        } catch { return nil }
        guard outerFlags.isEmpty else { return nil }
    }

    private var foldsASCII: Bool { flags.contains("i") && flags.isDisjoint(with: ["u", "U"]) }
    private var lineEnds: String { flags.contains("d") ? #"\n"# : #"\n\r\x{85}\x{2028}\x{2029}"# }

    /// Returns the next scalar that is not whitespace or a comment of the `x` flag.
    private mutating func next() -> Unicode.Scalar? {
        while let scalar = rest.popFirst() {
            guard flags.contains("x") else { return scalar }
            if scalar == "#" {
                rest = rest.drop { $0 != "\n" }
            } else if scalar != " ", !("\t"..."\r").contains(scalar) {
                return scalar
            }
        }
        return nil
    }

    private mutating func take(_ prefix: String) -> Bool {
        guard rest.starts(with: prefix.unicodeScalars) else { return false }
        rest = rest.dropFirst(prefix.unicodeScalars.count)
        return true
    }

    private mutating func take(through end: Unicode.Scalar) throws(SyntaxError) -> String {
        guard let index = rest.firstIndex(of: end) else { throw SyntaxError() }
        defer { rest = rest[(index + 1)...] }
        return String(String.UnicodeScalarView(rest[..<index]))
    }

    private mutating func translate(_ scalar: Unicode.Scalar) throws(SyntaxError) -> String {
        switch scalar {
        case "(": return try openGroup()
        case ")":
            guard let outer = outerFlags.popLast() else { throw SyntaxError() }
            flags = outer
            return ")"
        case "[": return try characterClass()
        case "{": return "{\(try take(through: "}"))}"
        case ".": return flags.contains("s") ? #"[\x{0}-\x{10ffff}]"# : "[^\(lineEnds)]"
        case "^", "$", "|", "*", "+", "?": return String(scalar)
        case "\\":
            switch try escape() {
            case .literals(let scalars): return scalars.map { "[\(range($0, $0))]" }.joined()
            case .pattern(let text): return text
            }
        default: return "[\(range(scalar, scalar))]"
        }
    }

    private mutating func openGroup() throws(SyntaxError) -> String {
        outerFlags.append(flags)
        for kind in ["?=", "?!", "?>", "?<=", "?<!"] where take(kind) { return "(" + kind }
        if take("?<") {
            let name = try take(through: ">")
            groupCount += 1
            guard name.first?.isLetter == true,
                name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) }),
                groupNumbers.updateValue(groupCount, forKey: name) == nil
            else { throw SyntaxError() }
            return "("
        }
        guard take("?") else {
            groupCount += 1
            return "("
        }
        var turnsOn = true
        while let flag = rest.popFirst() {
            if flag == ":" || flag == ")" {
                if flag == ")" { outerFlags.removeLast() }
                let on = (flags.contains("i") && !foldsASCII ? "i" : "") + letter("m") + letter("d")
                let off = "imd".filter { !on.contains($0) }
                return "(?\(on)\(off.isEmpty ? "" : "-")\(off)\(flag)"
            }
            guard "-idmsuxU".unicodeScalars.contains(flag) else { break }
            turnsOn = turnsOn && flag != "-"
            if turnsOn { flags.insert(flag) } else { flags.remove(flag) }
        }
        throw SyntaxError()
    }

    private func letter(_ flag: Unicode.Scalar) -> String {
        flags.contains(flag) ? String(flag) : ""
    }

    /// Translates a class whose `[` has been read.
    private mutating func characterClass() throws(SyntaxError) -> String {
        let negation = take("^") ? "^" : ""
        var operands: [String] = []
        var items = ""
        while let scalar = next() {
            if scalar == "]", !(items.isEmpty && operands.isEmpty) {
                let all = (operands + [items]).filter { !$0.isEmpty }.map { "[\($0)]" }
                return "[\(negation)\(all.joined(separator: "&&"))]"
            } else if scalar == "[" {
                items += try characterClass()
            } else if scalar == "&", take("&") {
                operands.append(items)
                items = ""
            } else {
                items += try classItem(scalar)
            }
        }
        throw SyntaxError()
    }

    private mutating func classItem(_ first: Unicode.Scalar) throws(SyntaxError) -> String {
        var scalars = [first]
        if first == "\\" {
            switch try escape() {
            case .literals(let found): scalars = found
            case .pattern(let text): return text
            }
        }
        guard let low = scalars.popLast() else { return "" }
        var high = low
        if rest.first == "-", let end = rest.dropFirst().first, end != "]", end != "[" {
            rest = rest.dropFirst(2)
            high = end
            if end == "\\" {
                guard case .literals(let found) = try escape(), found.count == 1 else {
                    throw SyntaxError()
                }
                high = found[0]
            }
            guard low <= high else { throw SyntaxError() }
        }
        return scalars.map { range($0, $0) }.joined() + range(low, high)
    }

    /// Returns class items for a range, and for its ASCII letters in the other case under `(?i)`.
    private func range(_ low: Unicode.Scalar, _ high: Unicode.Scalar) -> String {
        func item(_ low: UInt32, _ high: UInt32) -> String {
            "\\x{\(String(low, radix: 16))}-\\x{\(String(high, radix: 16))}"
        }
        var items = item(low.value, high.value)
        guard foldsASCII else { return items }
        for letterA: UInt32 in [0x41, 0x61] {
            let (first, last) = (max(low.value, letterA), min(high.value, letterA + 25))
            if first <= last { items += item(first ^ 0x20, last ^ 0x20) }
        }
        return items
    }

    private enum Escape {
        case literals([Unicode.Scalar])
        case pattern(String)
    }

    /// Translates an escape whose backslash has been read.
    private mutating func escape() throws(SyntaxError) -> Escape {
        guard let kind = rest.popFirst() else { throw SyntaxError() }
        if let literal = try escapedLiteral(kind) { return .literals([literal]) }
        switch kind {
        case "Q":
            var quoted: [Unicode.Scalar] = []
            while !take("\\E"), let scalar = rest.popFirst() { quoted.append(scalar) }
            return .literals(quoted)
        case "d", "D", "s", "S", "w", "W":
            let name = String(kind).lowercased()
            return .pattern(asciiClass(name, negated: name != String(kind)) ?? "\\\(kind)")
        case "p", "P":
            let name = take("{") ? try take(through: "}") : rest.popFirst().map(String.init) ?? ""
            return .pattern(asciiClass(name, negated: kind == "P") ?? "\\\(kind){\(name)}")
        case "k":
            guard take("<"), let number = groupNumbers[try take(through: ">")] else {
                throw SyntaxError()
            }
            return .pattern(backReference(number))
        case "1"..."9":
            var number = kind.decimalDigit ?? 0
            while let digit = rest.first?.decimalDigit, number * 10 + digit <= groupCount {
                number = number * 10 + digit
                rest.removeFirst()
            }
            return .pattern(backReference(number))
        case "N": return .pattern("\\N\(try take(through: "}"))}")
        case "A", "b", "B", "G", "h", "H", "R", "v", "V", "X", "z", "Z":
            return .pattern("\\\(kind)")
        case "a"..."z", "A"..."Z": throw SyntaxError()
        default: return .literals([kind])
        }
    }

    private func backReference(_ number: Int) -> String {
        "(?\(foldsASCII ? "i" : ""):\\\(number))"
    }

    /// Returns the scalar of a control, octal or hexadecimal escape; `nil` for other escapes.
    private mutating func escapedLiteral(
        _ kind: Unicode.Scalar
    ) throws(SyntaxError) -> Unicode.Scalar? {
        var digits = ""
        switch kind {
        case "t": return "\t"
        case "n": return "\n"
        case "r": return "\r"
        case "f": return "\u{C}"
        case "a": return "\u{7}"
        case "e": return "\u{1B}"
        case "c": digits = rest.popFirst().map { String($0.value ^ 0x40, radix: 16) } ?? ""
        case "x" where take("{"): digits = try take(through: "}")
        case "x", "u":
            let count = kind == "x" ? 2 : 4
            guard rest.count >= count else { throw SyntaxError() }
            digits = String(String.UnicodeScalarView(rest.prefix(count)))
            rest = rest.dropFirst(count)
        case "0":
            let limit = rest.first.map { $0 <= "3" } == true ? 3 : 2
            let octal = rest.prefix(limit).prefix { ("0"..."7").contains($0) }
            digits = String(String.UnicodeScalarView(octal))
            rest = rest.dropFirst(octal.count)
        default: return nil
        }
        guard let scalar = UInt32(digits, radix: kind == "0" ? 8 : 16).flatMap(Unicode.Scalar.init)
        else { throw SyntaxError() }
        return scalar
    }

    private func asciiClass(_ name: String, negated: Bool) -> String? {
        let isCaseless = flags.contains("i") && (name == "Lower" || name == "Upper")
        guard !flags.contains("U"), let items = Self.asciiClasses[isCaseless ? "Alpha" : name]
        else { return nil }
        return "[\(negated ? "^" : "")\(items)]"
    }

    private static let asciiClasses = [
        "d": "0-9", "s": #"\x{20}\t-\r"#, "w": "a-zA-Z0-9_", "Lower": "a-z", "Upper": "A-Z",
        "Alpha": "a-zA-Z", "Digit": "0-9", "Alnum": "a-zA-Z0-9", "XDigit": "0-9a-fA-F",
        "Punct": #"\x{21}-\x{2f}\x{3a}-\x{40}\x{5b}-\x{60}\x{7b}-\x{7e}"#,
        "Graph": #"\x{21}-\x{7e}"#, "Print": #"\x{20}-\x{7e}"#, "Blank": #"\x{20}\t"#,
        "Cntrl": #"\x{0}-\x{1f}\x{7f}"#, "Space": #"\x{20}\t-\r"#,
    ]
}
