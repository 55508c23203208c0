import Testing

@testable import MessagingWire

@Suite struct ValueTests {
    private func read(_ bytes: [UInt8]) throws -> AMQPValue {
        var reader = ValueReader(bytes[...])
        let value = try reader.value()
        #expect(reader.isAtEnd)
        return value
    }

    @Test(arguments: [
        AMQPValue.null, .boolean(true), .ubyte(7), .ushort(65_535), .uint(0), .uint(1 << 31),
        .ulong(16), .ulong(.max), .byte(-1), .short(-2), .int(.min), .long(.min), .float(1.5),
        .double(-0.1), .decimal([1, 2, 3, 4]), .decimal(Array(0..<16)), .char(0x1F426),
        .timestamp(1_700_000_000_000), .uuid(Array(0..<16)), .binary([0, 255]), .string("hä"),
        .string(String(repeating: "x", count: 300)), .symbol("amqp:accepted:list"), .list([]),
        .list([.null, .list([.string("a")])]), .map([.init(.string("k"), .int(1))]),
        .array([]), .array([.symbol("a"), .symbol("b")]),
        .array([.described(.ulong(1), .int(1)), .described(.ulong(1), .int(2))]),
        .described(.symbol("x:y"), .described(.ulong(2), .null)),
    ])
    func roundTripsValues(value: AMQPValue) throws {
        #expect(try read(value.encoded) == value)
    }

    /// Covers the compact encodings, which other implementations write but this encoder does not.
    @Test(
        arguments: [
            ([0x41], AMQPValue.boolean(true)), ([0x43], .uint(0)), ([0x52, 200], .uint(200)),
            ([0x44], .ulong(0)), ([0x54, 0xFF], .int(-1)), ([0x55, 0x80], .long(-128)),
            ([0xA0, 1, 9], .binary([9])), ([0xA1, 2, 104, 105], .string("hi")), ([0x45], .list([])),
            ([0xA3, 1, 97], .symbol("a")),
            ([0xC0, 3, 2, 0x40, 0x41], .list([.null, .boolean(true)])),
            ([0xC1, 3, 2, 0x43, 0x42], .map([.init(.uint(0), .boolean(false))])),
            ([0xE0, 6, 2, 0xA3, 1, 97, 1, 98], .array([.symbol("a"), .symbol("b")])),
        ] as [([UInt8], AMQPValue)])
    func decodesCompactEncodings(bytes: [UInt8], value: AMQPValue) throws {
        #expect(try read(bytes) == value)
    }

    @Test(
        arguments: [
            ([], "truncated"), ([0x70, 1], "truncated"),
            ([0xB0, 0xFF, 0xFF, 0xFF, 0xFF], "truncated"),
            ([0xC0, 2, 9, 0x40], "9 elements"), ([0xC0, 3, 1, 0x40, 0x40], "declared size"),
            ([0xC1, 2, 1, 0x40], "without a value"), ([0x99], "type code 153"),
        ] as [([UInt8], String)])
    func rejectsMalformedValues(bytes: [UInt8], reason: String) {
        let error = #expect(throws: AMQPError.self) { try read(bytes) }
        #expect(error?.description.contains(reason) == true)
    }

    @Test func enforcesDepthLimit() throws {
        func nested(_ depth: Int) -> AMQPValue {
            (1..<depth).reduce(.null) { value, _ in .list([value]) }
        }
        let deepest = nested(ValueReader.depthLimit)
        #expect(try read(deepest.encoded) == deepest)
        #expect(throws: AMQPError.self) { try read(nested(ValueReader.depthLimit + 1).encoded) }
    }

    @Test func enforcesValueCountLimit() throws {
        func many(_ count: Int) -> [UInt8] {
            AMQPValue.list(Array(repeating: .null, count: count)).encoded
        }
        // The list itself counts as one value.
        #expect(throws: Never.self) { try read(many(ValueReader.countLimit - 1)) }
        #expect(throws: AMQPError.self) { try read(many(ValueReader.countLimit)) }
    }
}
