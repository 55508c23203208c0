import KafkaSecurity
import KafkaText

/// Formats values as strings, like Connect's `Values` for headers and like Java's `toString`.
extension ConnectValue {
    /// The value as `SimpleHeaderConverter` writes it in a record header. Null is the empty string.
    ///
    /// Java formats dates before 1970 as times of day; here they remain dates.
    var headerText: String {
        var text = ""
        if !isNull { append(to: &text, isInside: false) }
        return text
    }

    private func append(to text: inout String, isInside: Bool) {
        switch self {
        case .string(let value):
            text += isInside ? "\"\(value.escaped)\"" : value
        case .bytes(let value):
            let encoded = Base64.encode(value)
            text += isInside ? "\"\(encoded)\"" : encoded
        case .date(let milliseconds): text += Self.dateText(milliseconds)
        case .array(let elements):
            text += "["
            for (index, element) in elements.enumerated() {
                if index > 0 { text += "," }
                element.append(to: &text, isInside: true)
            }
            text += "]"
        case .map(let map):
            appendMembers(map.entries.map { ($0.key, $0.value) }, to: &text)
        case .struct(let value):
            let members = value.schema.fields.map {
                (ConnectValue.string($0.name), value.value(of: $0))
            }
            appendMembers(members, to: &text)
        default: text += scalarText
        }
    }

    private func appendMembers(_ members: [(ConnectValue, ConnectValue)], to text: inout String) {
        text += "{"
        for (index, (key, value)) in members.enumerated() {
            if index > 0 { text += "," }
            key.append(to: &text, isInside: true)
            text += ":"
            value.append(to: &text, isInside: true)
        }
        text += "}"
    }

    /// Formats an instant as a time if it is within the epoch's first day, as a date if it is
    /// midnight, and otherwise as a timestamp.
    static func dateText(_ milliseconds: Int64) -> String {
        let isTime = (0..<LogicalType.millisecondsPerDay).contains(milliseconds)
        let isDay = milliseconds % LogicalType.millisecondsPerDay == 0
        return (isTime ? DatePattern.time : isDay ? .day : .timestamp).string(milliseconds)
    }

    /// The result of Java's `toString`.
    ///
    /// - Throws: `DataError` for bytes, whose Java string does not show their content.
    var javaText: String {
        get throws(DataError) {
            switch self {
            case .string(let value): return value
            case .bytes: throw DataError("cannot convert bytes to a string; use ByteArrayConverter")
            case .date(let milliseconds): return DatePattern.javaDate.string(milliseconds)
            case .array(let elements):
                var texts: [String] = []
                for element in elements { texts.append(try element.javaText) }
                return "[\(texts.joined(separator: ", "))]"
            case .map(let map):
                var texts: [String] = []
                for entry in map.entries {
                    let key = try entry.key.javaText
                    let value = try entry.value.javaText
                    texts.append("\(key)=\(value)")
                }
                return "{\(texts.joined(separator: ", "))}"
            case .struct(let value):
                var texts: [String] = []
                for field in value.schema.fields where !value.values[field.index].isNull {
                    let text = try value.values[field.index].javaText
                    texts.append("\(field.name)=\(text)")
                }
                return "Struct{\(texts.joined(separator: ","))}"
            default: return scalarText
            }
        }
    }

    /// The string form of null, a boolean or a number.
    private var scalarText: String {
        switch self {
        case .boolean(let value): value ? "true" : "false"
        case .float32(let value): JavaNumbers.text(value)
        case .float64(let value): JavaNumbers.text(value)
        case .decimal(let value): value.description
        default: integer.map { String($0) } ?? "null"
        }
    }
}

extension DatePattern {
    static let day = known("yyyy-MM-dd")
    static let time = known("HH:mm:ss.SSS'Z'")
    static let timestamp = known("yyyy-MM-dd'T'HH:mm:ss.SSS'Z'")
    /// The format of `java.util.Date`.
    static let javaDate = known("EEE MMM dd HH:mm:ss zzz yyyy")

    private static func known(_ pattern: String) -> DatePattern {
        do throws(DataError) { return try DatePattern(pattern) } catch {
            preconditionFailure("\(pattern): \(error)")
        }
    }
}

extension String {
    /// The string with quotes and backslashes escaped by a backslash.
    fileprivate var escaped: String {
        guard utf8.contains(where: { $0 == .quote || $0 == .backslash }) else { return self }
        return reduce(into: "") { text, character in
            if character == "\"" || character == "\\" { text.append("\\") }
            text.append(character)
        }
    }
}
