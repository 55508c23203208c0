import ConnectCore
import Testing

@Suite struct SchemaTests {
    static let person = ConnectSchema.struct(
        name: "person", ["name": .string, "age": .optionalInt32, "tags": .array(.string)])

    @Test func `a struct is checked against its schema`() throws {
        var value = ConnectStruct(Self.person, ["Ann", .int32(7), .array(["a"])])
        try Self.person.validate(.struct(value))
        value["age"] = nil
        try value.validate()
        value["name"] = .int64(1)
        #expect(throws: DataError("field name is of type int64, but its schema is string")) {
            try value.validate()
        }
    }

    @Test func `schemas are equal by content`() throws {
        let same = ConnectSchema.struct(
            name: "person", ["name": .string, "age": .optionalInt32, "tags": .array(.string)])
        #expect(same == Self.person)
        var builder = SchemaBuilder(same)
        builder.field("more", .decimal(scale: 2))
        #expect(try builder.build() != same)
        builder.field("name", .string)
        #expect(throws: DataError("the struct has two fields named name")) {
            try builder.build()
        }
    }
}
