import ConnectCore
import Testing

/// Strings that are only canonically equivalent are different values and names, as in Java.
@Suite struct ByteIdentityTests {
    private let composed = "caf\u{E9}"
    private let decomposed = "cafe\u{301}"

    private func apply(_ transform: [String: String], to record: inout ConnectRecord) throws {
        var properties = ["transforms": "t"]
        for (key, value) in transform { properties["transforms.t.\(key)"] = value }
        var chain = try TransformationChain(properties)
        _ = try chain.apply(&record)
    }

    @Test func comparesValuesAndMapKeysByBytes() throws {
        #expect(Set([ConnectValue.string(composed), .string(decomposed)]).count == 2)
        let members = (0..<20).map { #""k\#($0)":0,"# }.joined()
        for padding in ["", members] {
            let text = #"{\#(padding)"\#(composed)":1,"\#(decomposed)":2}"#
            let map = try PlainJSON.parse(Array(text.utf8)).map
            #expect(map?[composed] == .int64(1) && map?[decomposed] == .int64(2))
        }
    }

    @Test(arguments: [0, 10]) func comparesFieldNamesByBytes(otherFields: Int) throws {
        var builder = SchemaBuilder(.struct)
        builder.field(composed, .int8)
        builder.field(decomposed, .int16)
        for number in 0..<otherFields { builder.field("f\(number)", .int8) }
        let schema = try builder.build()
        #expect(schema.field(composed)?.index == 0 && schema.field(decomposed)?.index == 1)
        #expect(
            ConnectSchema.struct(name: composed, [:]) != ConnectSchema.struct(name: decomposed, [:])
        )
    }

    @Test func transformsChangeOnlyTheExactName() throws {
        var record = ConnectRecord(
            topic: "t", value: .init(nil, .map([composed: "1", decomposed: "2"])),
            headers: [.init(composed, .null), .init(decomposed, .null)])
        try apply(["type": "DropHeaders", "headers": composed], to: &record)
        let replace = "org.apache.kafka.connect.transforms.ReplaceField$Value"
        try apply(["type": replace, "exclude": composed], to: &record)
        #expect(record.headers.map { Array($0.key.utf8) } == [Array(decomposed.utf8)])
        #expect(record.value.value == .map([decomposed: "2"]))
    }
}
