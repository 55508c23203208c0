import KafkaText
import ConnectCore

/// Maps a column's values to Connect values, with the same types, schema names and formats as
/// Debezium's connector.
struct ColumnType: Sendable {
    typealias Reader = @Sendable (ArraySlice<UInt8>) -> ConnectValue

    /// The column's Connect schema, before it is marked as optional.
    var schema: SchemaBuilder
    /// Parses a value from its text format.
    var read: Reader
    /// The zero value that is written for a NOT NULL column whose value is not in the WAL.
    var zero: ConnectValue
    /// The schema's default if the column's default is computed; null for none.
    var computedDefault: ConnectValue
    /// Whether the schema includes the column's default at all.
    var hasDefaults = true

    private init(
        _ type: SchemaType, _ name: String? = nil, zero: ConnectValue,
        computedDefault: ConnectValue? = nil, _ read: @escaping Reader
    ) {
        schema = SchemaBuilder(type)
        schema.name = name
        schema.version = name == nil ? nil : 1
        self.read = read
        self.zero = zero
        self.computedDefault = computedDefault ?? zero
    }

    // MARK: Mapping by PostgreSQL type

    /// Maps a PostgreSQL type to its Connect type. Returns nil for an unsupported type, whose
    /// columns are omitted from records.
    init?(_ oid: UInt32, _ modifier: Int32, _ types: PostgresTypes, _ forms: HandlingModes) {
        guard let (entry, modifier) = types.resolve(oid, modifier) else { return nil }
        if entry.element != 0 {
            guard let element = ColumnType(entry.element, modifier, types, forms) else {
                return nil
            }
            self = .array(of: element)
            return
        }
        switch entry.kind {
        case "e":
            self = .text("io.debezium.data.Enum")
            schema.parameters = [.init("allowed", entry.labels)]
            return
        case "r": self = .text()
        case "b":
            guard let type = ColumnType(base: entry.name, modifier, forms) else { return nil }
            self = type
        default: return nil
        }
    }

    private init?(base name: String, _ modifier: Int32, _ forms: HandlingModes) {
        switch name {
        case "bool":
            self = .init(.boolean, zero: .boolean(false)) { .boolean($0.first == 116) }
        case "bit" where modifier == 1:
            self = .init(.boolean, zero: .boolean(false)) { .boolean($0.first == 49) }
        case "bit", "varbit":
            self = .init(.bytes, "io.debezium.data.Bits", zero: .bytes([])) {
                .bytes(ColumnText.bits($0))
            }
            schema.parameters = [
                .init("length", String(modifier < 0 ? .max : modifier))
            ]
        case "int2": self = .number(.int16, .int16(0)) { Int16($0).map { .int16($0) } }
        case "int4": self = .number(.int32, .int32(0)) { Int32($0).map { .int32($0) } }
        case "int8": self = .number(.int64, .int64(0)) { Int64($0).map { .int64($0) } }
        case "oid":
            self = .number(.int64, .int64(0)) { Int64($0).map { .int64($0) } }
            hasDefaults = false
        case "float4": self = .number(.float32, .float32(0)) { Float($0).map { .float32($0) } }
        case "float8": self = .number(.float64, .float64(0)) { Double($0).map { .float64($0) } }
        case "numeric", "money": self = .decimal(name, modifier, forms.decimals)
        case "bytea": self = .binary(forms.binary)
        case "date", "time", "timetz", "timestamp", "timestamptz", "interval":
            self = .time(name, modifier, forms)
        case "hstore":
            guard forms.hstores == .json else { return nil }
            self = .init(.string, "io.debezium.data.Json", zero: .string("")) {
                .string(ColumnText.json(hstore: $0))
            }
        case "point": self = .point
        default:
            guard let name = Self.texts[name] else { return nil }
            self = .text(name)
            if name == "io.debezium.data.Uuid" {
                computedDefault = .string("00000000-0000-0000-0000-000000000000")
            }
        }
    }

    /// The types whose values remain strings, with their schema names.
    private static let texts: [String: String?] = [
        "bpchar": nil, "varchar": nil, "text": nil, "citext": nil, "name": nil, "char": nil,
        "inet": nil, "cidr": nil, "macaddr": nil, "macaddr8": nil,
        "json": "io.debezium.data.Json", "jsonb": "io.debezium.data.Json",
        "xml": "io.debezium.data.Xml", "uuid": "io.debezium.data.Uuid",
        "ltree": "io.debezium.data.Ltree", "tsvector": "io.debezium.data.Tsvector",
    ]

    private static func text(_ name: String? = nil) -> ColumnType {
        ColumnType(.string, name, zero: .string("")) {
            .string(String(decoding: $0, as: UTF8.self))
        }
    }

    private static func number(
        _ type: SchemaType, _ zero: ConnectValue,
        _ read: @escaping @Sendable (String) -> ConnectValue?
    ) -> ColumnType {
        ColumnType(type, zero: zero) { read(String(decoding: $0, as: UTF8.self)) ?? .null }
    }

    private static func array(of element: ColumnType) -> ColumnType {
        var items = element.schema
        items.isOptional = true
        let schema = (try? items.build()) ?? .optionalString
        var type = ColumnType(.array, zero: .array([])) { text in
            // Multidimensional arrays are not supported: their nested arrays become null.
            .array(
                ColumnText.elements(text).map { item in
                    guard let item, !item.isArray else { return .null }
                    return element.read(item.text[...]).fitted(to: schema)
                })
        }
        type.schema = SchemaBuilder(array: schema)
        type.hasDefaults = false
        return type
    }

    // MARK: Numbers and bytes

    private static func decimal(
        _ name: String, _ modifier: Int32, _ form: HandlingModes.Decimals
    ) -> ColumnType {
        let plain: @Sendable (ArraySlice<UInt8>) -> String = { text in
            String(decoding: text.filter { $0 != 36 && $0 != 44 }, as: UTF8.self)
        }
        switch form {
        case .double:
            return ColumnType(.float64, zero: .float64(0)) {
                Double(plain($0)).map { .float64($0) } ?? .null
            }
        case .string: return ColumnType(.string, zero: .string("0")) { .string(plain($0)) }
        case .precise: break
        }
        let isFree = name == "numeric" && modifier < 0
        if isFree { return freeDecimal }
        let precision = (modifier - 4) >> 16 & 0xffff
        let scale = name == "money" ? 2 : (modifier - 4) & 0x7ff
        let zero = ConnectValue.decimal(ConnectDecimal(0, scale: scale))
        var type = ColumnType(.bytes, zero: zero) { text in
            ConnectDecimal(padded(plain(text), to: Int(scale))).map { .decimal($0) } ?? .null
        }
        type.schema = SchemaBuilder(.decimal(scale: scale))
        if name == "numeric" {
            type.schema.parameters.append(
                .init("connect.decimal.precision", String(precision)))
        } else {
            type.hasDefaults = false
        }
        return type
    }

    /// Pads a number to `scale` fractional digits, which default values may lack.
    private static func padded(_ text: String, to scale: Int) -> String {
        let digits = text.firstIndex(of: ".").map { text.distance(from: $0, to: text.endIndex) - 1 }
        guard scale > digits ?? 0, text.last?.isNumber ?? false else { return text }
        let zeros = String(repeating: "0", count: scale - (digits ?? 0))
        return digits == nil ? text + "." + zeros : text + zeros
    }

    /// The type of a `numeric` column without a declared scale, where each value has its own.
    private static var freeDecimal: ColumnType {
        let schema = ConnectSchema.struct(
            name: "io.debezium.data.VariableScaleDecimal", version: 1,
            ["scale": .int32, "value": .bytes])
        let make: @Sendable (ConnectDecimal) -> ConnectValue = {
            .struct(ConnectStruct(schema, [.int32($0.scale), .bytes($0.unscaled)]))
        }
        var type = ColumnType(.struct, zero: make(ConnectDecimal(0))) { text in
            var text = text
            if text.contains(UInt8(ascii: ".")) {
                while text.last == UInt8(ascii: "0") { text.removeLast() }
                if text.last == UInt8(ascii: ".") { text.removeLast() }
            }
            return ConnectDecimal(String(decoding: text, as: UTF8.self)).map(make) ?? .null
        }
        type.schema = SchemaBuilder(schema)
        type.schema.doc = "Variable scaled decimal"
        type.hasDefaults = false
        return type
    }

    private static func binary(_ form: HandlingModes.Binary) -> ColumnType {
        var type: ColumnType
        switch form {
        case .bytes:
            type = ColumnType(.bytes, zero: .bytes([])) { .bytes(ColumnText.bytes($0)) }
        case .hex:
            type = ColumnType(.string, zero: .string("")) {
                .string(String(decoding: $0.dropFirst(2), as: UTF8.self))
            }
        case .base64, .base64URLSafe:
            type = ColumnType(.string, zero: .string("")) {
                .string(
                    Base64.encode(ColumnText.bytes($0), as: form == .base64 ? .standard : .urlSafe))
            }
        }
        type.hasDefaults = false
        return type
    }

    /// A point, with its well-known binary (WKB) encoding in addition to the coordinates.
    private static var point: ColumnType {
        var builder = SchemaBuilder(
            .struct(
                name: "io.debezium.data.geometry.Point", version: 1,
                [
                    "x": .float64, "y": .float64, "wkb": .optionalBytes, "srid": .optionalInt32,
                ]))
        builder.doc = "Geometry (POINT)"
        guard let schema = try? builder.build() else { return text() }
        let make: @Sendable (Double, Double) -> ConnectValue = { x, y in
            var wkb: [UInt8] = [1, 1, 0, 0, 0]
            for number in [x, y] {
                for shift in stride(from: UInt64(0), to: 64, by: 8) {
                    wkb.append(UInt8(truncatingIfNeeded: number.bitPattern >> shift))
                }
            }
            return .struct(
                ConnectStruct(schema, [.float64(x), .float64(y), .bytes(wkb), .null]))
        }
        var type = ColumnType(.struct, zero: make(0, 0)) { text in
            let numbers = String(decoding: text.dropFirst().dropLast(), as: UTF8.self)
                .split(separator: ",").compactMap { Double($0) }
            return numbers.count == 2 ? make(numbers[0], numbers[1]) : .null
        }
        type.schema = SchemaBuilder(schema)
        type.hasDefaults = false
        return type
    }
}

extension ConnectValue {
    /// Returns a struct value with exactly the schema of its field, which includes whether it is
    /// optional.
    func fitted(to schema: ConnectSchema) -> ConnectValue {
        guard case .struct(let value) = self else { return self }
        return .struct(ConnectStruct(schema, value.values))
    }
}

// MARK: Time

extension ColumnType {
    private static func time(_ name: String, _ modifier: Int32, _ forms: HandlingModes)
        -> ColumnType
    {
        let hasMicroseconds = modifier < 0 || modifier > 3
        let isConnect = forms.times == .connect
        switch name {
        case "date":
            if isConnect { return logical(.date) { .date(days: days($0)) } }
            return ColumnType(.int32, "io.debezium.time.Date", zero: .int32(0)) {
                .int32(days($0))
            }
        case "time":
            if isConnect { return logical(.time) { .date(ofDay($0) / 1000) } }
            guard hasMicroseconds || forms.times == .adaptiveTime else {
                return ColumnType(.int32, "io.debezium.time.Time", zero: .int32(0)) {
                    .int32(Int32(ofDay($0) / 1000))
                }
            }
            return ColumnType(.int64, "io.debezium.time.MicroTime", zero: .int64(0)) {
                .int64(ofDay($0))
            }
        case "timestamp":
            if isConnect { return logical(.timestamp) { .date(floor(instant($0), 1000)) } }
            let unit: Int64 = hasMicroseconds ? 1 : 1000
            let name =
                hasMicroseconds ? "io.debezium.time.MicroTimestamp" : "io.debezium.time.Timestamp"
            return ColumnType(.int64, name, zero: .int64(0)) { .int64(floor(instant($0), unit)) }
        case "timetz":
            return ColumnType(.string, "io.debezium.time.ZonedTime", zero: .string("00:00:00Z")) {
                var reader = TimeText($0)
                let time = reader.time() - reader.zone()
                let day = TimeText.microsecondsPerDay
                return .string(ISOTime.text(ofDay: (time % day + day) % day, digits: nil) + "Z")
            }
        case "timestamptz":
            let digits = modifier < 0 ? 6 : Int(modifier)
            return ColumnType(
                .string, "io.debezium.time.ZonedTimestamp",
                zero: .string("1970-01-01T00:00:00Z"),
                computedDefault: .string("1970-01-01T00:00:00.000000Z")
            ) { .string(zoned($0, digits)) }
        default: return interval(forms.intervals)
        }
    }

    private static func logical(
        _ schema: ConnectSchema, _ read: @escaping Reader
    ) -> ColumnType {
        var type = ColumnType(schema.type, zero: .date(0), read)
        type.schema = SchemaBuilder(schema)
        return type
    }

    private static func interval(_ form: HandlingModes.Intervals) -> ColumnType {
        if form == .string {
            return ColumnType(.string, "io.debezium.time.Interval", zero: .string("P0Y0M0DT0H0M0S"))
            {
                var reader = TimeText($0)
                return .string(reader.intervalText())
            }
        }
        return ColumnType(.int64, "io.debezium.time.MicroDuration", zero: .int64(0)) {
            var reader = TimeText($0)
            return .int64(reader.interval())
        }
    }

    private static func floor(_ value: Int64, _ unit: Int64) -> Int64 {
        (value - ((value % unit) + unit) % unit) / unit
    }

    /// Parses a date to days since 1970. Infinite dates map to the same values as in Debezium.
    static func days(_ text: ArraySlice<UInt8>) -> Int32 {
        if text.elementsEqual("infinity".utf8) { return -622_191_234 }
        if text.elementsEqual("-infinity".utf8) { return -625_821_272 }
        var reader = TimeText(text)
        return Int32(truncatingIfNeeded: reader.epochDay())
    }

    /// Parses a time to µs since midnight.
    static func ofDay(_ text: ArraySlice<UInt8>) -> Int64 {
        var reader = TimeText(text)
        return reader.time()
    }

    /// Parses a timestamp to µs since 1970. Infinite ones map to the same values as in PostgreSQL's
    /// JDBC driver.
    static func instant(_ text: ArraySlice<UInt8>) -> Int64 {
        if text.elementsEqual("infinity".utf8) { return 9_223_372_036_825_200_000 }
        if text.elementsEqual("-infinity".utf8) { return -9_223_372_036_832_400_000 }
        var reader = TimeText(text)
        let days = reader.epochDay()
        return days &* TimeText.microsecondsPerDay &+ reader.time()
    }

    private static func zoned(_ text: ArraySlice<UInt8>, _ digits: Int) -> String {
        if text.last == UInt8(ascii: "y") { return String(decoding: text, as: UTF8.self) }
        var reader = TimeText(text)
        let date = ISOTime.text(epochDay: reader.epochDay())
        return "\(date)T\(ISOTime.text(ofDay: reader.time(), digits: digits))Z"
    }
}

// MARK: Defaults

extension ColumnType {
    /// Returns the schema's default for an expression such as `'abc'::text` or `now()`; null for
    /// none.
    func defaultValue(_ expression: String) -> ConnectValue {
        guard hasDefaults else { return .null }
        if let literal = Self.literal(expression) { return read(Array(literal.utf8)[...]) }
        if schema.type == .string, schema.name == nil, expression.hasPrefix("CURRENT_") {
            return .string(expression)
        }
        let isCall = (try? #/[A-Za-z_"]\(/#.firstMatch(in: expression)) != nil
        return isCall || expression.hasPrefix("CURRENT_") ? computedDefault : .null
    }

    /// Returns a constant expression in the text format of a column value, or nil if the expression
    /// is computed.
    private static func literal(_ expression: String) -> String? {
        if expression == "true" { return "t" }
        if expression == "false" { return "f" }
        if Double(expression) != nil { return expression }
        var rest = expression[...]
        if rest.hasPrefix("B'") { rest = rest.dropFirst() }
        guard rest.popFirst() == "'" else { return nil }
        var text = ""
        while let character = rest.popFirst() {
            guard character == "'" else {
                text.append(character)
                continue
            }
            guard rest.first == "'" else { break }
            text.append("'")
            rest.removeFirst()
        }
        // The expression is a constant only if nothing but a cast follows the quoted string.
        let isCast = rest.hasPrefix("::") && !rest.contains { "|+*/'".contains($0) }
        return rest.isEmpty || isCast ? text : nil
    }
}
