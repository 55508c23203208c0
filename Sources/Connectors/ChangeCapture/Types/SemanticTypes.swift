import ConnectCore

/// The schemas of Debezium's named types that do not depend on a handling mode.
package enum SemanticTypes {
    /// Returns the schema `io.debezium.data.NAME`, such as `Json` or `Uuid`.
    package static func data(_ name: String, _ type: SchemaType = .string) -> SchemaBuilder {
        named("io.debezium.data." + name, type)
    }

    /// Returns the schema `io.debezium.time.NAME`, such as `ZonedTimestamp` or `Year`.
    package static func time(_ name: String, _ type: SchemaType) -> SchemaBuilder {
        named("io.debezium.time." + name, type)
    }

    /// Returns the schema of an enum.
    ///
    /// - Parameter allowed: the labels, separated by commas.
    package static func enumeration(allowed: String) -> SchemaBuilder {
        var schema = data("Enum")
        schema.parameters = [.init("allowed", allowed)]
        return schema
    }

    /// Returns the schema of a bit string, whose values are little-endian bytes.
    package static func bits(length: Int) -> SchemaBuilder {
        var schema = data("Bits", .bytes)
        schema.parameters = [.init("length", String(length))]
        return schema
    }

    /// Returns the type of a spatial value. Inputs are its well-known binary (WKB) encoding and its
    /// spatial reference system. A `Geometry` field is optional even for a NOT NULL column.
    ///
    /// - Parameter name: `Geometry` or `Geography`.
    package static func geometry(_ name: String = "Geometry") -> FieldType<
        (wkb: [UInt8], srid: Int32?)
    > {
        let fields = ConnectSchema.struct(
            name: "io.debezium.data.geometry." + name, version: 1,
            isOptional: name == "Geometry",
            ["wkb": .bytes, "srid": .optionalInt32])
        var schema = SchemaBuilder(fields)
        schema.doc = name
        let emptyCollection: [UInt8] = [1, 7, 0, 0, 0, 0, 0, 0, 0]
        return .init(schema, zero: (emptyCollection, nil)) {
            .struct(ConnectStruct(fields, [.bytes($0.wkb), $0.srid.map { .int32($0) } ?? .null]))
        }
    }

    /// The type of a point, which has its WKB encoding in addition to the coordinates.
    package static var point: FieldType<(x: Double, y: Double, srid: Int32?)> {
        let fields = ConnectSchema.struct(
            name: "io.debezium.data.geometry.Point", version: 1,
            ["x": .float64, "y": .float64, "wkb": .optionalBytes, "srid": .optionalInt32])
        var schema = SchemaBuilder(fields)
        schema.doc = "Geometry (POINT)"
        return .init(schema, zero: (0, 0, nil)) { point in
            var wkb: [UInt8] = [1, 1, 0, 0, 0]
            for number in [point.x, point.y] {
                for shift in stride(from: UInt64(0), to: 64, by: 8) {
                    wkb.append(UInt8(truncatingIfNeeded: number.bitPattern >> shift))
                }
            }
            let srid: ConnectValue = point.srid.map { .int32($0) } ?? .null
            return .struct(
                ConnectStruct(fields, [.float64(point.x), .float64(point.y), .bytes(wkb), srid]))
        }
    }

    private static func named(_ name: String, _ type: SchemaType) -> SchemaBuilder {
        var schema = SchemaBuilder(type)
        schema.name = name
        schema.version = 1
        return schema
    }
}
