import Testing

@testable import MessagingWire

@Suite struct StompWireTests {
    private let message = StompFrame(
        "MESSAGE", ["message-id": "ID:host-1:2", "note": "a\\b\nc\r:d", "empty": ""],
        body: Array("hello".utf8))

    private func frames(_ bytes: [UInt8], pieces: Int) throws -> [StompFrame] {
        var parser = StompParser()
        var found: [StompFrame] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            parser.append(Array(rest.prefix(pieces)))
            rest = rest.dropFirst(pieces)
            while let frame = try parser.next() { found.append(frame) }
        }
        return found
    }

    @Test(arguments: [1, 2, 7, 1000])
    func parsesFragmentedFrames(pieces: Int) throws {
        let withZeros = StompFrame(
            "MESSAGE", ["content-length": "4"], body: [0, 1, 0, UInt8(ascii: "\n")])
        let beats: [UInt8] = Array("\n\r\n\n".utf8)
        let bytes = beats + message.encoded + beats + withZeros.encoded + message.encoded + beats
        #expect(try frames(bytes, pieces: pieces) == [message, withZeros, message])
    }

    @Test func acceptsCRLFLineEndings() throws {
        let bytes = Array("MESSAGE\r\na:b\r\n\r\nx\r\ny\0".utf8)
        let expected = StompFrame("MESSAGE", ["a": "b"], body: Array("x\r\ny".utf8))
        #expect(try frames(bytes, pieces: 3) == [expected])
    }

    @Test func escapesHeadersOnlyAfterConnect() throws {
        let login = StompFrame("CONNECT", ["passcode": "a\\b"])
        #expect(login.encoded == Array("CONNECT\npasscode:a\\b\n\n\0".utf8))
        let response = try frames(Array("CONNECTED\nserver:x\\y:z\n\n\0".utf8), pieces: 100)
        #expect(response.first?["server"] == "x\\y:z")
    }

    @Test(arguments: [
        ("MESSAGE\nno colon\n\n\0", "colon"), ("MESSAGE\na:\\t\n\n\0", "escape"),
        ("MESSAGE\ncontent-length:-1\n\n\0", "content-length"),
        ("MESSAGE\ncontent-length:1\n\nabc\0", "longer than its content-length"),
    ])
    func rejectsMalformedFrames(text: String, reason: String) {
        let error = #expect(throws: StompError.self) {
            try frames(Array(text.utf8), pieces: 1000)
        }
        #expect(error?.description.contains(reason) == true)
    }

    @Test func enforcesBodySizeLimit() throws {
        for head in ["MESSAGE\n\n", "MESSAGE\ncontent-length:8\n\n"] {
            var parser = StompParser(bodyLimit: 8)
            parser.append(Array((head + "12345678\0").utf8))
            #expect(try parser.next()?.body.count == 8)
        }
        for head in ["MESSAGE\n\n", "MESSAGE\ncontent-length:9\n\n"] {
            var parser = StompParser(bodyLimit: 8)
            parser.append(Array((head + "123456789\0").utf8))
            #expect(throws: StompError.self) { try parser.next() }
        }
        var parser = StompParser(bodyLimit: 8)
        parser.append(Array("MESSAGE\n\n123456789".utf8))
        #expect(throws: StompError.self) { try parser.next() }
    }

    @Test(arguments: [1000, 1 << 20]) func enforcesHeadSizeLimit(pieces: Int) throws {
        let frame = StompFrame(String(repeating: "A", count: StompParser.headLimit - 2), [:])
        #expect(try frames(frame.encoded, pieces: pieces) == [frame])
        #expect(throws: StompError.self) { try frames([65] + frame.encoded, pieces: pieces) }
    }
}
