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

    @Test(
        arguments: [[0x08], [0x00, 0], [0x0a, 2, 0], [0x0d, 0], [0x0f], [0x0b, 0x14]] as [[UInt8]])
    func rejectsMalformedFields(bytes: [UInt8]) {
        var reader = ProtobufReader(bytes)
        #expect(throws: DataError.self) { try reader.next() }
    }
}
