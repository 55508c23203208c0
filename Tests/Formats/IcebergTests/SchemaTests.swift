import KafkaText
import Testing

@testable import Iceberg

private func text(_ text: String) -> IcebergLiteral { .bytes(Array(text.utf8)) }

@Suite struct SchemaTests {
    /// The hashes in Appendix B of the specification.
    @Test func bucketsMatchTheSpecification() throws {
        let uuid = try #require(Hex.decode("f79c3e09677c4bbda4793f349cb785e7".utf8))
        let cases: [(IcebergLiteral, IcebergType, Int64)] = [
            (.integer(34), .int, 2_017_239_379), (.integer(17486), .date, -653_330_422),
            (.decimal(1420), .decimal(precision: 9, scale: 2), -500_754_589),
            (.integer(1_510_871_468_000_001), .timestamp, -1_207_196_810),
            (text("iceberg"), .string, 1_210_000_089), (.bytes(uuid), .uuid, 1_488_055_340),
            (.bytes([0, 1, 2, 3]), .binary, -188_683_207),
        ]
        for (value, type, hash) in cases {
            let bucket = IcebergTransform.bucket(0x7fff_ffff).apply(value, of: type)
            #expect(bucket == .integer(hash & 0x7fff_ffff))
        }
    }

    @Test func transformsRoundDown() {
        let cases: [(String, IcebergLiteral?, IcebergType, String)] = [
            ("year", .integer(-1), .date, "1969"), ("month", .integer(-1), .timestamp, "1969-12"),
            ("day", .integer(-1), .timestamptz, "1969-12-31"), ("day", nil, .date, "null"),
            ("hour", .integer(-1), .timestamp, "1969-12-31-23"),
            ("void", text("a"), .string, "null"),
            ("month", .integer(17486), .date, "2017-11"),
            ("year", .integer(.max), .timestamp, "294247"),
            ("truncate[10]", .integer(-1), .int, "-10"),
            ("truncate[2]", text("éé€"), .string, "éé"),
            ("truncate[50]", .decimal(1065), .decimal(precision: 4, scale: 2), "1050E-2"),
            ("truncate[3]", .integer(.min), .long, "\(Int64.max)"),
            ("truncate[1]", text("é"), .binary, "c3"),
        ]
        for (name, value, type, expected) in cases {
            let transform = IcebergTransform(name)
            #expect(transform.text(of: transform.apply(value, of: type), source: type) == expected)
        }
    }

    @Test func literalsHaveTheSingleValueForm() throws {
        let decimal = IcebergType.decimal(precision: 38, scale: 0)
        let cases: [(IcebergLiteral, IcebergType, promoted: IcebergType, String)] = [
            (.integer(-2), .int, .long, "feffffff"), (.real(1), .float, .double, "0000803f"),
            (.integer(1), .time, .time, "0100000000000000"),
            (.decimal(-128), decimal, decimal, "80"),
            (.decimal(128), decimal, decimal, "0080"), (.boolean(true), .boolean, .boolean, "01"),
        ]
        for (value, type, promoted, hex) in cases {
            #expect(Hex.encode(value.bytes(as: type)) == hex)
            #expect(try IcebergLiteral(bytes: value.bytes(as: type), type: promoted) == value)
        }
        #expect(throws: DataError.self) {
            try IcebergLiteral(bytes: [0, 0, 0, 0], type: .timestamp)
        }
        let ordered = [-.infinity, -1, -0.0, 0, .infinity, -.nan].map(IcebergLiteral.real)
        #expect(ordered.reversed().sorted() == ordered && Set(ordered).count == 6)
    }

    @Test func truncatedUpperBoundsAreIncremented() {
        let cases: [(IcebergLiteral, IcebergType, lower: IcebergLiteral?, upper: IcebergLiteral?)] =
            [
                (text("éb"), .string, text("éb"), text("éb")),
                (text("ébc"), .string, text("éb"), text("éc")),
                (text("a\u{d7ff}c"), .string, text("a\u{d7ff}"), text("a\u{e000}")),
                (text("a\u{10ffff}c"), .string, text("a\u{10ffff}"), text("b")),
                (.bytes([1, 255, 0]), .binary, .bytes([1, 255]), .bytes([2])),
                (.bytes([255, 255, 0]), .binary, .bytes([255, 255]), nil),
                (.bytes([255]), .string, nil, nil), (.real(.nan), .double, nil, nil),
            ]
        for (value, type, lower, upper) in cases {
            #expect(value.lowerBound(as: type, length: 2) == lower?.bytes(as: type))
            #expect(value.upperBound(as: type, length: 2) == upper?.bytes(as: type))
        }
    }

    @Test func schemasThatOtherEnginesCannotLoadAreInvalid() {
        let inner = IcebergField(id: 2, name: "b", type: .int)
        let outer = IcebergField(id: 1, name: "a", type: .structure([inner]))
        for schema in [
            IcebergSchema(fields: [outer, inner]),
            IcebergSchema(fields: [outer, IcebergField(id: 3, name: "a.b", type: .int)]),
            IcebergSchema(fields: [inner], identifierFieldIDs: [2]),
        ] {
            #expect(throws: DataError.self) { try schema.validate() }
        }
    }

    @Test(arguments: [0, 1]) func schemasAndSpecsHaveLimits(excess: Int) {
        let deep = (0..<IcebergLimits.depth + excess).reduce(
            IcebergField(id: 99, name: "a", type: .int)
        ) {
            IcebergField(id: $1, name: "a", type: .structure([$0]))
        }
        let wide = (0..<IcebergLimits.fields + excess).map {
            IcebergField(id: $0, name: "\($0)", type: .long)
        }
        for schema in [IcebergSchema(fields: [deep]), IcebergSchema(fields: wide)] {
            #expect(((try? schema.validate()) == nil) == (excess > 0))
            #expect(((try? IcebergSchema(json: schema.json)) == nil) == (excess > 0))
        }
        let field = PartitionField(sourceID: 1, fieldID: 1, name: "a", transform: .void)
        let spec = PartitionSpec(
            fields: Array(repeating: field, count: IcebergLimits.specFields + excess))
        #expect(((try? PartitionSpec(json: spec.json)) == nil) == (excess > 0))
    }
}
