/// Splits incrementally read bytes into lines terminated by LF, CR LF or CR.
struct LineSplitter {
    private var bytes: [UInt8] = []
    /// The index of the first byte that has not been returned in a line.
    private var start = 0
    /// The index up to which no line terminator was found.
    private var searched = 0

    /// The length in bytes of the unterminated line.
    var rest: Int { bytes.count - start }

    mutating func append(_ more: some Sequence<UInt8>) {
        if start > 0 {
            bytes.removeFirst(start)
            searched -= start
            start = 0
        }
        bytes.append(contentsOf: more)
    }

    /// Consumes the next complete line.
    ///
    /// - Returns: its text, and its length in bytes including the terminator.
    mutating func next() -> (text: String, length: Int)? {
        while searched < bytes.count {
            let byte = bytes[searched]
            guard byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r") else {
                searched += 1
                continue
            }
            var end = searched + 1
            if byte == UInt8(ascii: "\r") {
                // A following LF is part of the same terminator.
                guard end < bytes.count else { return nil }
                if bytes[end] == UInt8(ascii: "\n") { end += 1 }
            }
            defer {
                start = end
                searched = end
            }
            return (String(decoding: bytes[start..<searched], as: UTF8.self), end - start)
        }
        return nil
    }

    /// Consumes the final unterminated line. Returns nil if there is none.
    mutating func takeRest() -> String? {
        defer { self = LineSplitter() }
        guard rest > 0 else { return nil }
        var line = bytes[start...]
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        return String(decoding: line, as: UTF8.self)
    }
}
