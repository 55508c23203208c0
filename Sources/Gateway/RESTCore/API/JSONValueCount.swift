import KafkaText

/// Bounds the size of a JSON document's parse tree before any of it is allocated.
package enum JSONValueCount {
    /// Returns the number of values in `text`, nested ones included; member names do not count.
    ///
    /// The text is not validated. If it is invalid, the count is at least that of the values
    /// before the first syntax error.
    package static func count(in text: some Sequence<UInt8>) -> Int {
        var count = 0
        var isInString = false
        var isEscaped = false
        var expectsValue = true
        for byte in text {
            if isInString {
                isInString = isEscaped || byte != .quote
                isEscaped = !isEscaped && byte == .backslash
                continue
            }
            guard byte > 0x20 else { continue }
            // An object has one value for each name, so the name is counted in its place.
            if expectsValue, byte != .closingBracket, byte != .closingBrace { count += 1 }
            expectsValue = byte == .comma || byte == .bracket || byte == .brace
            isInString = byte == .quote
        }
        return count
    }
}

extension RESTError {
    /// Returns the 413 error for a body, key or value that has more than `limit` JSON values.
    package static func tooManyValues(_ subject: String, count: Int, limit: Int) -> RESTError {
        RESTError(
            413,
            "\(subject) has \(count) JSON values; the limit is \(limit). Send a smaller "
                + "request")
    }
}
