/// Reads and writes Java's `.properties` format, used for the node's config and data directory
/// files, and for client and tool configs.
///
/// Comments start with `#` or `!`. A key ends at `=`, `:` or whitespace. A trailing backslash
/// continues the line. The escapes are `\uXXXX`, `\t`, `\n`, `\r` and `\f`.
public enum PropertiesFile {
    /// A key and its value.
    public struct Entry: Sendable, Equatable {
        public var key: String
        public var value: String

        /// Creates an entry.
        public init(key: String, value: String) {
            self.key = key
            self.value = value
        }
    }

    /// Parses a properties file and returns all entries in file order, including those with
    /// duplicate keys. `valuesByKey` selects the last value of each key.
    ///
    /// - Throws: `PropertiesError` for a `\u` not followed by four hexadecimal digits, which Java
    ///   also rejects.
    public static func parse(_ text: String) throws(PropertiesError) -> [Entry] {
        try logicalLines(text).map { line throws(PropertiesError) in try entry(line) }
    }

    /// Serializes entries so that `parse` restores them. Characters outside printable ASCII are
    /// escaped, as in Java.
    public static func write(_ entries: [Entry]) -> String {
        var text = ""
        for entry in entries {
            text += escape(entry.key, isKey: true) + "=" + escape(entry.value, isKey: false) + "\n"
        }
        return text
    }
}

/// A syntax error in a properties file.
public struct PropertiesError: Error, Equatable, CustomStringConvertible {
    /// The one-based line number.
    public let line: Int
    /// The cause.
    public let reason: String

    /// The line and the cause.
    public var description: String { "line \(line): \(reason)" }
}

extension [PropertiesFile.Entry] {
    /// The values by key. For a duplicate key, the last value wins.
    public var valuesByKey: [String: String] {
        Dictionary(lazy.map { ($0.key, $0.value) }, uniquingKeysWith: { $1 })
    }
}

private let backslash = UInt16(0x5C)

/// A line with its continuations joined, and the one-based number of its first line.
private struct LogicalLine {
    var units: [UInt16]
    let number: Int
}

private func isBlank(_ unit: UInt16) -> Bool { unit == 0x20 || unit == 0x09 || unit == 0x0C }

/// Joins continued lines, and drops comments, empty lines and leading whitespace.
private func logicalLines(_ text: String) -> [LogicalLine] {
    var lines: [LogicalLine] = []
    var open: LogicalLine?
    for (index, natural) in text.textLines.enumerated() {
        let content = natural.utf16.drop(while: isBlank)
        var line = open ?? LogicalLine(units: [], number: index + 1)
        if open == nil {
            guard let first = content.first, first != 0x23, first != 0x21 else { continue }
        }
        let slashes = content.reversed().prefix { $0 == backslash }.count
        let isContinued = slashes % 2 == 1
        line.units += isContinued ? content.dropLast() : content
        open = isContinued ? line : nil
        if !isContinued { lines.append(line) }
    }
    if let open { lines.append(open) }
    return lines
}

private func entry(_ line: LogicalLine) throws(PropertiesError) -> PropertiesFile.Entry {
    let units = line.units
    var end = 0
    while end < units.count {
        if units[end] == backslash {
            end += 2
            continue
        }
        if units[end] == 0x3D || units[end] == 0x3A || isBlank(units[end]) { break }
        end += 1
    }
    end = min(end, units.count)
    var value = units[end...].drop(while: isBlank)
    if let first = value.first, first == 0x3D || first == 0x3A {
        value = value.dropFirst().drop(while: isBlank)
    }
    return PropertiesFile.Entry(
        key: try unescape(units[..<end], line: line.number),
        value: try unescape(value, line: line.number))
}

private func unescape(_ units: ArraySlice<UInt16>, line: Int) throws(PropertiesError) -> String {
    var result: [UInt16] = []
    var rest = units
    while let unit = rest.popFirst() {
        guard unit == backslash else {
            result.append(unit)
            continue
        }
        guard let escaped = rest.popFirst() else { break }
        switch escaped {
        case 0x74: result.append(0x09)
        case 0x6E: result.append(0x0A)
        case 0x72: result.append(0x0D)
        case 0x66: result.append(0x0C)
        case 0x75:
            let digits = String(decoding: rest.prefix(4), as: UTF16.self)
            guard digits.utf8.count == 4, digits.utf8.first != UInt8(ascii: "+"),
                let number = UInt16(digits, radix: 16)
            else {
                throw PropertiesError(
                    line: line, reason: "\\u must be followed by four hexadecimal digits")
            }
            rest = rest.dropFirst(4)
            result.append(number)
        default: result.append(escaped)
        }
    }
    return String(decoding: result, as: UTF16.self)
}

private func escape(_ text: String, isKey: Bool) -> String {
    var result = ""
    for (index, unit) in text.utf16.enumerated() {
        switch unit {
        case 0x09: result += "\\t"
        case 0x0A: result += "\\n"
        case 0x0D: result += "\\r"
        case 0x0C: result += "\\f"
        case 0x20: result += isKey || index == 0 ? "\\ " : " "
        case 0x21, 0x23, 0x3A, 0x3D, 0x5C:
            result += "\\" + String(decoding: [unit], as: UTF16.self)
        case 0x21...0x7E:
            result += String(decoding: [unit], as: UTF16.self)
        default:
            result += "\\u" + Hex.encode(number: unit, uppercase: true)
        }
    }
    return result
}
