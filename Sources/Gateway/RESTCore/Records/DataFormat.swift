import KafkaText

/// The encoding of a key or value in a body: `type` in v3.
public enum DataFormat: String, Sendable, CaseIterable {
    case json = "JSON"
    case binary = "BINARY"
    case string = "STRING"
    case avro = "AVRO"
    case jsonSchema = "JSONSCHEMA"
    case protobuf = "PROTOBUF"

    /// Whether the data has a schema and is given as JSON in the body.
    public var hasSchema: Bool { self == .avro || self == .jsonSchema || self == .protobuf }

    /// Reads the next value as bytes. Returns nil for null.
    ///
    /// - Parameter path: its path, for error messages.
    func read(_ reader: inout JSONReader, _ path: String) throws(RESTError) -> [UInt8]? {
        do throws(DataError) {
            if reader.null() { return nil }
            guard self != .json, !hasSchema else { return try EmbeddedJSON.take(&reader) }
            guard reader.peek() == UInt8(ascii: "\"") else {
                let found = try reader.scalar().excerpt
                throw DataError(
                    self == .binary
                        ? "data=\(found) is not a base64 string" : "data=\(found) is not a string")
            }
            let text = try reader.string()
            if self == .string { return Array(text.utf8) }
            guard let bytes = Base64.decode(text) else {
                let found = JSONValue.string(text).excerpt
                throw DataError("data=\(found) is not a valid base64 string")
            }
            return bytes
        } catch { throw .invalidData(path, "\(error)") }
    }
}

/// JSON embedded in a body, which is copied to a record verbatim except for whitespace. Numbers
/// keep their digits and objects their order.
enum EmbeddedJSON {
    /// Consumes the next value and returns it without whitespace.
    static func take(_ reader: inout JSONReader) throws(DataError) -> [UInt8] {
        _ = reader.peek()
        let start = reader.position
        try reader.skip()
        let text = reader.bytes.extracting(start..<reader.position)
        do { _ = try UTF8Span(validating: text) } catch {
            throw DataError("the JSON is not valid UTF-8")
        }
        return try compact(text)
    }

    /// Returns the JSON without whitespace, or nil if it is invalid.
    static func valid(_ text: [UInt8]) -> [UInt8]? {
        var reader = JSONReader(text.span)
        do throws(DataError) {
            let value = try take(&reader)
            try reader.end()
            return value
        } catch { return nil }
    }

    /// Removes the whitespace outside strings. Throws for a number with a leading zero, which is
    /// invalid JSON although the parser accepts it.
    private static func compact(_ text: Span<UInt8>) throws(DataError) -> [UInt8] {
        var result: [UInt8] = []
        result.reserveCapacity(text.count)
        var isInString = false
        var isEscaped = false
        var isInNumber = false
        for index in 0..<text.count {
            let byte = text[index]
            if isInString {
                result.append(byte)
                if isEscaped {
                    isEscaped = false
                } else if byte == UInt8(ascii: "\\") {
                    isEscaped = true
                } else if byte == UInt8(ascii: "\"") {
                    isInString = false
                }
                continue
            }
            guard byte > 0x20 else {
                isInNumber = false
                continue
            }
            let isDigit = byte &- UInt8(ascii: "0") < 10
            if isDigit, !isInNumber, byte == UInt8(ascii: "0"), index + 1 < text.count,
                text[index + 1] &- UInt8(ascii: "0") < 10
            {
                throw DataError(
                    "a JSON number must not have a leading zero; remove it, or send a string")
            }
            isInNumber = isDigit || (isInNumber && ".eE+-".utf8.contains(byte))
            isInString = byte == UInt8(ascii: "\"")
            result.append(byte)
        }
        return result
    }
}
