/// A frame of STOMP 1.2, as on https://stomp.github.io/stomp-specification-1.2.html.
package struct StompFrame: Sendable, Equatable {
    package struct Header: Sendable, Equatable {
        package let name: String
        package let value: String

        package init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }

    package let command: String
    /// The headers. If a name is repeated, the first occurrence wins.
    package var headers: [Header]
    package var body: [UInt8] = []

    package init(_ command: String, _ headers: [Header], body: [UInt8] = []) {
        self.command = command
        self.headers = headers
        self.body = body
    }

    package init(_ command: String, _ headers: KeyValuePairs<String, String>, body: [UInt8] = []) {
        self.init(command, headers.map { Header($0.key, $0.value) }, body: body)
    }

    package subscript(name: String) -> String? { headers.first { $0.name == name }?.value }

    /// The frame's wire encoding.
    package var encoded: [UInt8] {
        var bytes = Array(command.utf8)
        bytes.append(UInt8(ascii: "\n"))
        for header in headers {
            append(header.name, to: &bytes)
            bytes.append(UInt8(ascii: ":"))
            append(header.value, to: &bytes)
            bytes.append(UInt8(ascii: "\n"))
        }
        bytes.append(UInt8(ascii: "\n"))
        bytes += body
        bytes.append(0)
        return bytes
    }

    /// Returns whether a frame's headers are escaped. CONNECT and CONNECTED headers are not, as in
    /// STOMP 1.0.
    static func hasEscapes(_ command: String) -> Bool {
        command != "CONNECT" && command != "CONNECTED"
    }

    private func append(_ text: String, to bytes: inout [UInt8]) {
        guard Self.hasEscapes(command) else {
            bytes += text.utf8
            return
        }
        for byte in text.utf8 {
            switch byte {
            case UInt8(ascii: "\\"): bytes += Array(#"\\"#.utf8)
            case UInt8(ascii: ":"): bytes += Array(#"\c"#.utf8)
            case UInt8(ascii: "\n"): bytes += Array(#"\n"#.utf8)
            case UInt8(ascii: "\r"): bytes += Array(#"\r"#.utf8)
            default: bytes.append(byte)
            }
        }
    }
}

/// The input is not valid STOMP or exceeds a limit.
package struct StompError: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
