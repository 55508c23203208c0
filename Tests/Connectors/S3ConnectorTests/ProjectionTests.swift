import MartletConnect
import Testing

@testable import S3Connector

@Suite struct ProjectionTests {
    private func order(_ version: Int32?, _ fields: KeyValuePairs<String, ConnectSchema>) throws
        -> ConnectSchema
    {
        var builder = SchemaBuilder(.struct(name: "Order", fields))
        builder.version = version
        return try builder.build()
    }

    private func project(
        _ mode: String, _ values: [ConnectValue], from source: ConnectSchema,
        to target: ConnectSchema
    ) -> [ConnectValue]? {
        var projection = SchemaProjection(compatibility: mode)
        let data = SchemaAndValue(source, .struct(ConnectStruct(source, values)))
        return projection.project(data, to: target)?.value.struct?.values
    }

    @Test func olderRecordsGainDefaultsAndWiderNumbers() throws {
        var count = SchemaBuilder(SchemaType.int32)
        count.defaultValue = .int32(7)
        let old = try order(1, ["ids": .array(.int32), "gone": .string])
        let new = try order(
            2, ["note": .optionalString, "ids": .array(.int64), "count": try count.build()])
        let values: [ConnectValue] = [.array([.int32(1)]), "x"]
        for mode in ["BACKWARD", "FULL"] {
            #expect(
                project(mode, values, from: old, to: new) == [
                    .null, .array([.int64(1)]), .int32(7),
                ])
        }
        for mode in ["NONE", "FORWARD"] {
            #expect(project(mode, values, from: old, to: new) == nil)
        }
    }

    @Test func newerRecordsLoseTheirNewFieldsOnlyWithForward() throws {
        let old = try order(1, ["id": .int32])
        let new = try order(2, ["id": .int32, "a": .string])
        #expect(project("FORWARD", [.int32(1), "x"], from: new, to: old) == [.int32(1)])
        #expect(project("BACKWARD", [.int32(1), "x"], from: new, to: old) == nil)
    }

    @Test func incompatibleOrUnversionedSchemasAreNotProjected() throws {
        let source = try order(1, ["id": .optionalInt64])
        let targets = [
            try order(2, ["id": .optionalInt32]), try order(2, ["id": .int64]),
            try order(2, ["id": .optionalInt64, "required": .string]),
            try order(2, ["id": .optional(.timestamp)]), try order(nil, ["id": .optionalInt64]),
        ]
        for target in targets {
            #expect(project("BACKWARD", [.int64(1)], from: source, to: target) == nil)
        }
    }
}
