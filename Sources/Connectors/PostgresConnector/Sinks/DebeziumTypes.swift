import ConnectCore
import KafkaText
import MartletConnect

/// Maps schemas to the column types of Debezium's JDBC sink: by the name of a logical type, then by
/// the source column's type if the source propagates it, and then by the primitive type.
struct DebeziumTypes: Sendable {
    /// `use.time.zone`.
    let zone: TimeZoneOffsets
    let postgisSchema: String

    /// Logical types whose values are already in PostgreSQL's text format.
    private static let textTypes = [
        "io.debezium.data.Uuid": "uuid", "io.debezium.data.Xml": "xml",
        "io.debezium.data.Ltree": "ltree", "io.debezium.data.Tsvector": "tsvector",
        "io.debezium.data.Enum": "text",
    ]
    /// Source column types that are kept, and whose arrays are kept too.
    private static let elementTypes: Set = [
        "inet", "cidr", "macaddr", "macaddr8", "int4range", "int8range", "numrange", "tsrange",
        "tstzrange", "daterange", "jsonb",
    ]
    private static let varcharTypes: Set = [
        "varchar", "varchar2", "character varying", "nvarchar", "nvarchar2",
    ]
    private static let serialTypes: Set = ["smallserial", "serial", "bigserial"]
    /// The largest length of `varchar`, and the largest precision of `numeric`.
    private static let maxLength = 10_485_760
    private static let maxPrecision = 1000
    /// The largest length to which bit strings are padded. Longer types count as `bit varying`.
    static let maxPaddedBits = 65_536

    /// Returns the column type and the text format for a field's schema.
    func encoding(_ schema: ConnectSchema) -> ColumnEncoding {
        if let name = schema.name,
            let logical = time(name, schema) ?? data(name, schema) ?? spatial(name, schema)
        {
            return logical
        }
        var encoding = ColumnEncoding(primitive: schema)
        let source = schema.sourceType
        switch schema.type {
        case .array: return array(schema)
        case .map:
            return Self.withoutDefault(ColumnEncoding("hstore") { DebeziumValues.hstore($0) })
        case .boolean:
            // Digits are valid for both boolean and bit columns.
            encoding = ColumnEncoding(source == "bit" ? "bit" : "boolean", parameter: .boolean) {
                $0.boolean.map { [UInt8(ascii: $0 ? "1" : "0")] }
            }
        case .string where ["char", "character", "bpchar", "nchar"].contains(source):
            encoding.type = Self.sized("char", max(1, schema.sourceLength))
        case .string where Self.varcharTypes.contains(source):
            encoding.type = Self.sized("varchar", schema.sourceLength)
        default:
            let kept = ["citext", "money", "oid", "xml"].contains(source)
            if kept || Self.elementTypes.contains(source) || Self.serialTypes.contains(source) {
                encoding.type = source
            }
            encoding.hasDefault = !Self.serialTypes.contains(source)
        }
        return encoding
    }

    private static func sized(_ type: String, _ length: Int) -> String {
        (1...maxLength).contains(length) ? "\(type)(\(length))" : "text"
    }

    private static func withoutDefault(_ encoding: ColumnEncoding) -> ColumnEncoding {
        var encoding = encoding
        encoding.hasDefault = false
        return encoding
    }

    private func array(_ schema: ConnectSchema) -> ColumnEncoding {
        guard let items = schema.valueSchema else { return ColumnEncoding(primitive: schema) }
        var element = encoding(items)
        if let type = schema.sourceType.droppingBytePrefix("_").map(String.init),
            Self.elementTypes.contains(type)
        {
            element.type = type
        } else if items.name == "io.debezium.data.VariableScaleDecimal" {
            element.type = "numeric"
        }
        return ColumnEncoding(arrayOf: element)
    }

    // MARK: Logical types

    private func time(_ name: String, _ schema: ConnectSchema) -> ColumnEncoding? {
        let digits = schema.parameter("__debezium.source.column.scale").flatMap { Int($0) }
        let precision = [digits ?? schema.sourceLength].first { (1...6).contains($0) } ?? 6
        let kind = name.droppingBytePrefix("io.debezium.time.").map(String.init) ?? ""
        let unit: TimeUnit =
            kind.hasPrefix("Micro")
            ? .microseconds : kind.hasPrefix("Nano") ? .nanoseconds : .milliseconds
        switch (kind, schema.logicalType) {
        case ("Date", _), (_, .date?): return ColumnEncoding("date") { DebeziumValues.date($0) }
        case ("Time", _), ("MicroTime", _), ("NanoTime", _), (_, .time?):
            return ColumnEncoding("time(\(precision))", unit: unit) { TimeFormat.duration($0) }
        case ("Timestamp", _), ("MicroTimestamp", _), ("NanoTimestamp", _), (_, .timestamp?):
            return ColumnEncoding("timestamp(\(precision))", unit: unit) { [zone] local in
                let instant = zone.instant(localMicroseconds: local)
                return TimeFormat().timestamp(zone.local(microseconds: instant).time)
            }
        case ("ZonedTime", _):
            return ColumnEncoding("timetz(\(precision))") { ColumnEncoding.text($0) }
        case ("ZonedTimestamp", _):
            return ColumnEncoding("timestamptz(\(precision))", parameter: .timestamptz) {
                $0.string.map(DebeziumValues.zonedTimestamp)
            }
        case ("MicroDuration", _):
            return ColumnEncoding("interval") { DebeziumValues.interval($0) }
        default: return nil
        }
    }

    private func data(_ name: String, _ schema: ConnectSchema) -> ColumnEncoding? {
        if let type = Self.textTypes[name] {
            return ColumnEncoding(type) { ColumnEncoding.text($0) }
        }
        switch name {
        case LogicalType.decimal.rawValue:
            var encoding = ColumnEncoding(primitive: schema)
            let scale = max(0, schema.parameter("scale").flatMap { Int($0) } ?? 0)
            let declared = schema.parameter("connect.decimal.precision").flatMap { Int($0) } ?? 0
            let precision = declared > 0 ? declared : scale > 0 ? 38 : 0
            if (1...Self.maxPrecision).contains(precision), scale <= precision {
                encoding.type = "numeric(\(precision),\(scale))"
            }
            return encoding
        case "io.debezium.data.VariableScaleDecimal":
            return ColumnEncoding("double precision", parameter: .numeric) {
                DebeziumValues.decimal($0)
            }
        case "io.debezium.data.Json" where schema.sourceType == "hstore":
            return ColumnEncoding("hstore") { value in
                value.string.flatMap { PlainJSON.value(Array($0.utf8)) }
                    .flatMap(DebeziumValues.hstore)
            }
        case "io.debezium.data.Json":
            return Self.json(schema.sourceType == "jsonb" ? "jsonb" : "json")
        case "io.debezium.data.Bits":
            let length = schema.parameter("length").flatMap { Int($0) } ?? 0
            let isBounded = (1...Self.maxPaddedBits).contains(length)
            let isVarying = !isBounded || schema.sourceType == "varbit"
            let type = (isVarying ? "bit varying" : "bit") + (isBounded ? "(\(length))" : "")
            return Self.withoutDefault(
                ColumnEncoding(type) { value in
                    value.bytes.map { DebeziumValues.bits($0, count: isBounded ? length : nil) }
                })
        default: return nil
        }
    }

    /// The source describes a computed default as an empty string, which is not valid JSON.
    private static func json(_ type: String) -> ColumnEncoding {
        ColumnEncoding(type) { $0.string == "" ? nil : ColumnEncoding.text($0) }
    }

    private func spatial(_ name: String, _ schema: ConnectSchema) -> ColumnEncoding? {
        let length = schema.sourceLength
        let size = (1..<Int(Int32.max)).contains(length) ? "(\(length))" : ""
        let encoding: ColumnEncoding
        switch name.droppingBytePrefix("io.debezium.data.") {
        case "geometry.Point": encoding = ColumnEncoding("point") { DebeziumValues.point($0) }
        case "geometry.Geometry", "geometry.Geography":
            let type = name.hasSuffix("Geometry") ? "geometry" : "geography"
            encoding = ColumnEncoding("\(postgisSchema.asName).\(type)") {
                DebeziumValues.geometry($0)
            }
        case "DoubleVector":
            encoding = ColumnEncoding("vector" + size) { DebeziumValues.vector($0) }
        case "FloatVector":
            encoding = ColumnEncoding("halfvec" + size) { DebeziumValues.vector($0) }
        case "SparseDoubleVector":
            encoding = ColumnEncoding("sparsevec" + size) { DebeziumValues.sparseVector($0) }
        default: return nil
        }
        return Self.withoutDefault(encoding)
    }
}

extension ConnectSchema {
    /// The propagated type of the source column, in lowercase; empty if unknown.
    fileprivate var sourceType: String {
        parameter("__debezium.source.column.type")?.lowercased() ?? ""
    }

    /// The propagated length of the source column; 0 if unknown.
    fileprivate var sourceLength: Int {
        parameter("__debezium.source.column.length").flatMap { Int($0) } ?? 0
    }
}
