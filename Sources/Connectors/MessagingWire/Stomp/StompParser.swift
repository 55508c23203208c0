/// Parses frames from an arbitrarily fragmented byte stream. Line breaks between frames are
/// heartbeats and are skipped.
package struct StompParser: Sendable {
    /// The maximum size of a frame's command and headers, in bytes.
    static let headLimit = 256 << 10
    /// The maximum body size in bytes; ActiveMQ and RabbitMQ accept no more by default.
    package static let bodyLimit = 128 << 20

    private let bodyLimit: Int
    private var bytes: [UInt8] = []
    /// The index of the first unparsed byte.
    private var start = 0
    /// The index at which the search for the end of the headers or body resumes.
    private var searched = 0
    /// The frame whose body is still incomplete.
    private var open: (frame: StompFrame, length: Int?)?

    package init(bodyLimit: Int = StompParser.bodyLimit) { self.bodyLimit = bodyLimit }

    package mutating func append(_ more: [UInt8]) {
        if start > 0 {
            bytes.removeFirst(start)
            searched -= start
            start = 0
        }
        bytes += more
    }

    /// Returns the next complete frame, or nil if more bytes are needed.
    package mutating func next() throws(StompError) -> StompFrame? {
        if open == nil {
            guard let head = try takeHead() else { return nil }
            let frame = try Self.frame(head)
            open = (frame, try length(of: frame))
        }
        guard var frame = open?.frame, let end = try endOfBody(open?.length) else { return nil }
        frame.body = Array(bytes[start..<end])
        start = end + 1
        searched = start
        open = nil
        return frame
    }

    private func length(of frame: StompFrame) throws(StompError) -> Int? {
        guard let text = frame["content-length"] else { return nil }
        guard let length = Int(text), length >= 0 else {
            throw StompError("a STOMP frame has the invalid content-length \(text)")
        }
        guard length <= bodyLimit else { throw tooLong }
        return length
    }

    private var tooLong: StompError {
        StompError("a STOMP message exceeds the limit of \(bodyLimit) bytes")
    }

    /// Consumes the command and header lines, up to the empty line.
    private mutating func takeHead() throws(StompError) -> ArraySlice<UInt8>? {
        while start < bytes.count, bytes[start] == lineFeed || bytes[start] == carriageReturn {
            start += 1
        }
        searched = max(searched, start)
        while searched < min(bytes.count, start + Self.headLimit) {
            defer { searched += 1 }
            guard bytes[searched] == lineFeed else { continue }
            let previous = bytes[start..<searched].last == carriageReturn ? searched - 1 : searched
            guard previous > start, bytes[previous - 1] == lineFeed else { continue }
            defer { start = searched + 1 }
            return bytes[start..<previous]
        }
        guard bytes.count - start <= Self.headLimit else {
            throw StompError(
                "the headers of a STOMP frame exceed the limit of \(Self.headLimit) bytes")
        }
        return nil
    }

    /// Returns the index of the zero byte that ends the body, or nil if it has not arrived.
    private mutating func endOfBody(_ length: Int?) throws(StompError) -> Int? {
        if let length {
            guard start + length < bytes.count else { return nil }
            guard bytes[start + length] == 0 else {
                throw StompError(
                    "the body of a STOMP frame is longer than its content-length of \(length)")
            }
            return start + length
        }
        let end = bytes[searched...].firstIndex(of: 0)
        searched = end ?? bytes.count
        guard searched - start <= bodyLimit else { throw tooLong }
        return end
    }

    private static func frame(_ head: ArraySlice<UInt8>) throws(StompError) -> StompFrame {
        var lines = head.split(separator: lineFeed).map { line in
            line.last == carriageReturn ? line.dropLast() : line
        }
        let command = String(decoding: lines.removeFirst(), as: UTF8.self)
        let hasEscapes = StompFrame.hasEscapes(command)
        var headers: [StompFrame.Header] = []
        for line in lines {
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else {
                throw StompError(
                    "a STOMP header has no colon: "
                        + "\(String(decoding: line.prefix(100), as: UTF8.self))"
                )
            }
            let name = line[..<colon]
            let value = line[(colon + 1)...]
            headers.append(
                hasEscapes
                    ? .init(try unescaped(name), try unescaped(value))
                    : .init(
                        String(decoding: name, as: UTF8.self),
                        String(decoding: value, as: UTF8.self)))
        }
        return StompFrame(command, headers)
    }

    private static func unescaped(_ text: ArraySlice<UInt8>) throws(StompError) -> String {
        guard text.contains(UInt8(ascii: "\\")) else {
            return String(decoding: text, as: UTF8.self)
        }
        var bytes: [UInt8] = []
        var rest = text
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "\\") else {
                bytes.append(byte)
                continue
            }
            switch rest.popFirst() {
            case UInt8(ascii: "\\"): bytes.append(UInt8(ascii: "\\"))
            case UInt8(ascii: "c"): bytes.append(UInt8(ascii: ":"))
            case UInt8(ascii: "n"): bytes.append(lineFeed)
            case UInt8(ascii: "r"): bytes.append(carriageReturn)
            default:
                throw StompError(
                    "a STOMP header has an invalid escape sequence: "
                        + "\(String(decoding: text, as: UTF8.self))"
                )
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

private let lineFeed = UInt8(ascii: "\n")
private let carriageReturn = UInt8(ascii: "\r")
