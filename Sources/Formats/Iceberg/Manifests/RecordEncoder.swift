import KafkaText
import SchemaLanguages

/// Encodes the records of a manifest or manifest list, and builds their Avro schemas.
struct RecordEncoder {
    /// The error for a file beyond the limits.
    static let tooLarge = DataError(
        "the file exceeds the limit of \(IcebergLimits.manifestEntries) records or "
            + "\(IcebergLimits.manifestBytes) bytes")

    private var output: [UInt8] = []

    /// Writes an int or a long.
    mutating func integer(_ number: some BinaryInteger) { output.append(zigZag: Int64(number)) }

    /// Writes a boolean.
    mutating func boolean(_ value: Bool) { output.append(value ? 1 : 0) }

    /// Writes bytes or a string, with its length.
    mutating func bytes(_ bytes: some Collection<UInt8>) {
        integer(bytes.count)
        output += bytes
    }

    /// Writes a union of null and a value.
    mutating func optional<Value>(_ value: Value?, _ write: (inout Self, Value) -> Void) {
        integer(value == nil ? 0 : 1)
        if let value { write(&self, value) }
    }

    /// Writes a union of null and an array.
    mutating func array<Element>(_ elements: [Element]?, _ write: (inout Self, Element) -> Void) {
        optional(elements) { encoder, elements in
            if !elements.isEmpty { encoder.integer(elements.count) }
            for element in elements { write(&encoder, element) }
            encoder.integer(0)
        }
    }

    /// Writes a map in the order of its keys, or null if it is empty.
    mutating func map<Value>(_ map: [Int: Value], _ write: (inout Self, Value) -> Void) {
        array(map.isEmpty ? nil : map.sorted { $0.key < $1.key }) { encoder, pair in
            encoder.integer(pair.key)
            write(&encoder, pair.value)
        }
    }

    /// Writes a partition value, which must fit its type.
    mutating func literal(_ value: IcebergLiteral, as type: IcebergType) {
        switch (value, type) {
        case (.integer(let number), _): integer(number)
        case (.decimal(let number), .decimal(let precision, _)):
            let padding = IcebergType.decimalWidth(precision: precision) - number.minimalWidth
            output += repeatElement(number < 0 ? 0xff : 0, count: padding) + value.bytes(as: type)
        case (_, .string), (_, .binary): bytes(value.bytes(as: type))
        default: output += value.bytes(as: type)
        }
    }

    /// Returns a container file with the `count` records written so far, in one block.
    ///
    /// - Parameter name: a string that is unique to the file, from which its sync marker derives.
    func file(count: Int, schema: String, name: String, header: KeyValuePairs<String, String>)
        throws(DataError) -> [UInt8]
    {
        guard count <= IcebergLimits.manifestEntries, output.count <= IcebergLimits.manifestBytes
        else { throw Self.tooLarge }
        var state = name.utf8.reduce(UInt64(1)) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        let marker = (0..<16).map { _ in
            state = state &* 0x5851_f42d_4c95_7f2d &+ 1
            return UInt8(state >> 56)
        }
        let start = AvroFile.header(
            schema: schema, codec: .deflate, marker: marker, entries: header)
        guard count > 0 else { return start }
        do {
            let content = try AvroFile.Codec.deflate.compress(output)
            return start + AvroFile.block(content, count: count, marker: marker)
        } catch { throw DataError("cannot write \(name): \(error)") }
    }
}

/// The parts of Avro schemas that carry Iceberg's field IDs.
enum AvroLayout {
    /// Returns a record type.
    static func record(_ name: String, _ fields: [JSONValue]) -> JSONValue {
        ["type": "record", "name": name.json, "fields": .array(fields)]
    }

    /// Returns a required field.
    static func field(_ id: Int, _ name: String, _ type: JSONValue) -> JSONValue {
        ["name": name.json, "type": type, "field-id": id.json]
    }

    /// Returns an optional field.
    static func optional(_ id: Int, _ name: String, _ type: JSONValue) -> JSONValue {
        field(id, name, ["null", type]).adding(["default": .null])
    }

    /// Returns an optional list.
    static func list(_ id: Int, _ name: String, _ elementID: Int, _ type: JSONValue) -> JSONValue {
        optional(id, name, ["type": "array", "items": type, "element-id": elementID.json])
    }

    /// Returns an optional map with int keys. The ID of its values follows that of its keys.
    static func map(_ id: Int, _ name: String, _ keyID: Int, _ type: JSONValue) -> JSONValue {
        let pair = [field(keyID, "key", "int"), field(keyID + 1, "value", type)]
        let items = record("k\(keyID)_v\(keyID + 1)", pair)
        return optional(id, name, ["type": "array", "logicalType": "map", "items": items])
    }

    /// Returns the fields of a partition's record.
    static func partition(_ spec: PartitionSpec, types: [IcebergType]) -> [JSONValue] {
        var names: Set<String> = []
        return zip(spec.fields, types).map { field, type in
            var name = avroName(field.name)
            while !names.insert(name).inserted { name += "_" }
            return optional(field.fieldID, name, primitive(type, id: field.fieldID))
                .adding(name == field.name ? [:] : ["iceberg-field-name": field.name.json])
        }
    }

    /// Replaces the characters that Avro does not allow in names, as Java's implementation does.
    private static func avroName(_ name: String) -> String {
        let valid = name.unicodeScalars.map { scalar in
            switch scalar {
            case "a"..."z", "A"..."Z", "0"..."9", "_": String(scalar)
            default: "_x" + String(scalar.value, radix: 16, uppercase: true)
            }
        }.joined()
        return valid.first?.isNumber == false ? valid : "_" + valid
    }

    private static func primitive(_ type: IcebergType, id: Int) -> JSONValue {
        func fixed(_ size: Int) -> JSONValue {
            ["type": "fixed", "name": "fixed_\(UInt32(truncatingIfNeeded: id))", "size": size.json]
        }
        return switch type {
        case .date: ["type": "int", "logicalType": "date"]
        case .time: ["type": "long", "logicalType": "time-micros"]
        case .timestamp, .timestamptz:
            [
                "type": "long", "logicalType": "timestamp-micros",
                "adjust-to-utc": .boolean(type == .timestamptz),
            ]
        case .binary: "bytes"
        case .uuid: fixed(16).adding(["logicalType": "uuid"])
        case .fixed(let size): fixed(size)
        case .decimal(let precision, let scale):
            fixed(IcebergType.decimalWidth(precision: precision))
                .adding([
                    "logicalType": "decimal", "precision": precision.json, "scale": scale.json,
                ])
        default: type.description.json
        }
    }
}
