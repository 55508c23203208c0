import Iceberg
import IcebergOperations
import KafkaText
import MartletParquet
import RowConversion

/// The values of a row by the names of their fields, with `_kafka_overflow` merged into them.
///
/// A record has the same content whichever columns its table had when it was written.
struct RowContent {
    /// The fields that are not null.
    var fields: UTF8Dictionary<JSONValue>

    /// A hash of all fields, which is valid within this process.
    var digest: Int { fields.reduce(0) { $0 &+ Self.digest($1.key, $1.value) } }

    /// Returns the sorted names of the fields that differ from another row's.
    func differences(from other: RowContent) -> [String] {
        Array(UTF8Set(Array(fields.keys) + Array(other.fields.keys))).filter { name in
            fields[name].map { Self.digest(name, $0) }
                != other.fields[name].map { Self.digest(name, $0) }
        }.sortedByBytes()
    }

    /// Ignores the order of an object's members, and those that are null.
    private static func digest(_ name: String, _ value: JSONValue) -> Int {
        var hasher = Hasher()
        hasher.combine(Array(name.utf8))
        switch value {
        case .object(let object):
            let present = object.members.filter { $0.value != .null }
            hasher.combine(present.reduce(1) { $0 &+ digest($1.name, $1.value) })
        case .array(let elements):
            hasher.combine(elements.count)
            for element in elements { hasher.combine(digest("", element)) }
        default: hasher.combine(value.bytes)
        }
        return hasher.finalize()
    }
}

/// Reads the contents of the rows of one schema.
struct RowContents {
    let layout: ParquetLayout
    private let columns: [(name: String, field: IcebergField, node: ParquetNode)]

    init(_ schema: IcebergSchema) throws(DataError) {
        layout = try schema.parquetLayout()
        columns = zip(schema.fields, layout.fields).map { (Self.name(of: $0), $0, $1) }
    }

    /// Returns the current name of the field that fills a column.
    static func name(of column: IcebergField) -> String {
        ColumnNote(of: column).fieldNames(of: column).last ?? column.name
    }

    /// - Parameter withMetadata: whether to include the record's offset, key and so on.
    func content(of row: ParquetRow, withMetadata: Bool) -> RowContent {
        var fields = UTF8Dictionary<JSONValue>()
        var overflow = JSONValue.null
        for (name, field, node) in columns {
            let isMetadata = KafkaColumns.contains(field.name)
            guard withMetadata || !isMetadata || field.name == KafkaColumns.overflow else {
                continue
            }
            let value = Self.json(row.value(of: node), field.type)
            if field.name == KafkaColumns.overflow {
                overflow = value.string.flatMap { try? JSONValue(parsing: $0) } ?? value
            } else if value != .null {
                fields[isMetadata ? name : Self.label(ofField: name)] = value
            }
        }
        guard let members = overflow.object?.members else {
            if overflow != .null { fields[KafkaColumns.overflow] = overflow }
            return RowContent(fields: fields)
        }
        for one in members {
            let label = Self.label(ofField: one.name)
            fields[label] = Self.merge(one.value, into: fields[label])
        }
        return RowContent(fields: fields)
    }

    /// A field of the record may have the name of one of the `KafkaColumns`.
    private static func label(ofField name: String) -> String {
        KafkaColumns.contains(name) ? "the field \(name)" : name
    }

    private static func merge(_ patch: JSONValue, into base: JSONValue?) -> JSONValue {
        guard let members = patch.object?.members, var merged = base?.object else { return patch }
        for one in members { merged[one.name] = merge(one.value, into: merged[one.name]) }
        return .object(merged)
    }

    private static func json(_ value: ParquetValue, _ type: IcebergType) -> JSONValue {
        switch (value, type) {
        case (.null, _): .null
        case (.boolean(let flag), _): .boolean(flag)
        case (.integer(let number), _): .integer(number)
        case (.float(let number), _): .string("\(number)")
        case (.double(let number), _): .string("\(number)")
        case (.string(let text), _): .string(text)
        case (.bytes(let bytes), _): .string(Hex.encode(bytes))
        case (.group(let values), _):
            .object(
                JSONObject(zip(type.children, values).map { (name(of: $0), json($1, $0.type)) }))
        case (.list(let entries), .map(let key, let value)):
            .object(
                JSONObject(
                    entries.compactMap { entry -> (String, JSONValue)? in
                        guard case .group(let pair) = entry, pair.count == 2 else { return nil }
                        let name = json(pair[0], key.type)
                        return (name.string ?? name.description, json(pair[1], value.type))
                    }))
        case (.list(let elements), _): .array(elements.map { json($0, type.children[0].type) })
        }
    }
}

/// A hash of the bytes that identify a row. With 128 bits, two rows never share one.
struct RowID: Hashable {
    private let high: Int, low: Int

    init(_ bytes: [UInt8]) {
        var hasher = Hasher()
        hasher.combine(bytes)
        var second = hasher
        second.combine(1)
        high = hasher.finalize()
        low = second.finalize()
    }

    /// Returns which of `count` passes compares the row.
    func pass(of count: Int) -> Int { Int(low.magnitude % UInt(count)) }
}
