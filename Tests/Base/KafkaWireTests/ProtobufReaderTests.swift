import KafkaText
import KafkaWire
import Testing

@Suite struct ProtobufReaderTests {
    @Test func readsWhatTheWriterWrote() throws {
        var inner = ProtobufWriter()
        inner.string(1, "a")
        var writer = ProtobufWriter()
        writer.varint(1, .max)
        writer.fixed32(2, 7)
        writer.fixed64(ProtobufReader.maxFieldNumber, 8)
        writer.message(4, inner)
        var reader = ProtobufReader(writer.bytes)
        var fields: [(number: Int, value: ProtobufReader.Value)] = []
        while let field = try reader.next() { fields.append(field) }
        #expect(fields.map(\.number) == [1, 2, ProtobufReader.maxFieldNumber, 4])
        #expect(fields.map(\.value.integer) == [UInt64.max, 7, 8, nil])
        var message = try reader.message(fields[3].value)
        let field = try message.next()
        #expect(try field.map { try message.string($0.value) } == "a")
        #expect(throws: DataError.self) { try reader.message(fields[0].value) }
    }

    private func fields(_ bytes: [UInt8]) throws(DataError) -> [Int: UInt64] {
        var reader = ProtobufReader(bytes)
        var fields: [Int: UInt64] = [:]
        while let field = try reader.next() { fields[field.number] = field.value.integer ?? 0 }
        return fields
    }

    private func expectError(_ reason: String, _ bytes: [UInt8]) {
        let error = #expect(throws: DataError.self) { try fields(bytes) }
        #expect(error?.description.contains(reason) == true, "\(bytes)")
    }

    @Test func aVarintHasAtMost64BitsAnd10Bytes() throws {
        let ones = [UInt8](repeating: 0xff, count: 9)
        let zeros = [UInt8](repeating: 0x80, count: 9)
        #expect(try fields([0x08] + ones + [1]) == [1: .max])
        expectError("exceeds 64 bits", [0x08] + ones + [2])
        #expect(try fields([0x08] + zeros + [0]) == [1: 0])
        expectError("exceeds 64 bits", [0x08] + zeros + [0x80, 0])
        expectError("at byte 10: a number is truncated", [0x08] + ones)
    }

    @Test func fieldNumbersAndWireTypesAreLimited() throws {
        #expect(try fields([0xf8, 0xff, 0xff, 0xff, 0x0f, 7]) == [536_870_911: 7])
        expectError("536870912 is not a valid field number", [0x80, 0x80, 0x80, 0x80, 0x10, 7])
        expectError("0 is not a valid field number", [0x00, 0])
        expectError("unknown wire type 6", [0x0e])
        expectError("unknown wire type 7", [0x0f])
    }

    @Test(arguments: [[0x0a, 2, 0, 0], [0x0d, 1, 0, 0, 0], [0x09, 1, 0, 0, 0, 0, 0, 0, 0]])
    func aValueEndsWithinItsMessage(bytes: [UInt8]) throws {
        #expect(try fields(bytes).count == 1)
        var reader = ProtobufReader(bytes, 0..<bytes.count - 1)
        #expect(throws: DataError.self) { try reader.next() }
    }

    @Test func theLargestLengthIsRejected() {
        expectError("a value is truncated", [0x0a] + [UInt8](repeating: 0xff, count: 9) + [1])
    }

    @Test func groupsAreSkippedUpToTheirMaximumDepth() throws {
        func nested(_ depth: Int) -> [UInt8] {
            [UInt8](repeating: 0x0b, count: depth) + [UInt8](repeating: 0x0c, count: depth)
        }
        #expect(try fields(nested(ProtobufReader.maxGroupDepth) + [0x10, 5]) == [2: 5])
        expectError("nested deeper than 100", nested(ProtobufReader.maxGroupDepth + 1))
        expectError("does not match", [0x0b, 0x14])
        expectError("does not match", [0x0c])
        expectError("a group has no end", [0x0b, 0x08, 1])
    }

    @Test func aGroupHasItsContentAndItsNumberOfTags() throws {
        var reader = ProtobufReader([0x0b, 0x13, 0x08, 1, 0x14, 0x0c])
        #expect(try reader.tag() == (1, .startGroup))
        #expect(try reader.group(1) == (1..<5, 4))
    }

    @Test func readingIsLimitedToAnEnteredValue() throws {
        var reader = ProtobufReader([1, 7, 9])
        let outerEnd = try reader.enter()
        #expect(try reader.varint() == 7)
        #expect(throws: DataError.self) { try reader.varint() }
        reader.leave(outerEnd)
        #expect(try reader.varint() == 9)
    }
}
