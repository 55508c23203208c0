import KafkaWire
import Testing

/// Strings are limited to 32767 bytes, even where the length encoding allows more.
@Suite struct LongStringTests {
    private func bytes(_ count: Int) -> [UInt8] {
        var writer = WireWriter()
        // A compact length is the length plus one; 0 means null.
        writer.writeUnsignedVarint(UInt32(count + 1))
        writer.writeRaw(Array(repeating: 0x78, count: count))
        return writer.toArray()
    }

    @Test func readsStringOfMaximumLength() throws {
        let longest = bytes(32_767)
        var reader = WireReader(longest.span.bytes)
        #expect(try reader.readString(compact: true).utf8.count == 32_767)
        var again = WireReader(longest.span.bytes)
        #expect(try again.readNullableString(compact: true)?.utf8.count == 32_767)
    }

    @Test func rejectsStringBeyondMaximumLength() throws {
        let long = bytes(32_768)
        #expect(throws: WireError.badLength(32_768)) {
            var reader = WireReader(long.span.bytes)
            _ = try reader.readString(compact: true)
        }
        #expect(throws: WireError.badLength(32_768)) {
            var reader = WireReader(long.span.bytes)
            _ = try reader.readNullableString(compact: true)
        }
        // A bytes field is limited only by the frame size.
        var reader = WireReader(long.span.bytes)
        #expect(try reader.readBytes(compact: true).count == 32_768)
    }
}
