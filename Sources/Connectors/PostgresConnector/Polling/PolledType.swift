import ConnectCore
import MartletConnect
import PostgresWire

/// Maps a column's values as the JDBC source connectors do through PostgreSQL's JDBC driver.
struct PolledType {
    typealias Reader = @Sendable (ArraySlice<UInt8>) -> ConnectValue

    /// The schema, with optionality not yet set.
    var schema: SchemaBuilder
    /// Parses a value. Returns null if it does not fit the schema.
    let read: Reader

    private init(_ schema: ConnectSchema, _ read: @escaping Reader) {
        self.schema = SchemaBuilder(schema)
        self.read = read
    }

    /// Maps a result column's type. Returns nil for a type that the JDBC source connectors omit.
    init?(
        _ column: ResultColumn, _ types: PostgresTypes, _ settings: PollingSettings,
        _ zone: TimeZoneOffsets
    ) {
        guard let (entry, modifier) = types.resolve(column.type, column.modifier),
            entry.element == 0
        else { return nil }
        if entry.kind == "e" {
            self = .text
            return
        }
        switch entry.name {
        case "int2": self = .integer(.int16)
        case "int4": self = .integer(.int32)
        case "int8", "oid": self = .integer(.int64)
        case "float4":
            self.init(.float32) { Float(Self.string($0)).map { .float32($0) } ?? .null }
        case "float8", "money": self = .double
        case "numeric": self = .numeric(modifier, settings)
        case "bool": self.init(.boolean) { .boolean($0.first == UInt8(ascii: "t")) }
        case "bit": self = .bits(modifier)
        case "char", "bpchar", "varchar", "text", "name", "xml", "json", "jsonb", "uuid":
            self = .text
        case "bytea": self.init(.bytes) { .bytes(ColumnText.bytes($0)) }
        case "date":
            self.init(.date) { [calendar = settings.calendar.value] text in
                let days = ColumnType.days(text)
                let day =
                    ColumnType.isInfinite(text) ? Int64(days) : calendar.day(namedLike: Int64(days))
                return Int32(exactly: day).map { .date(days: $0) } ?? .null
            }
        case "time":
            self.init(.time) { Self.ofDay(zone.instant(localMicroseconds: ColumnType.ofDay($0))) }
        case "timetz":
            self.init(.time) {
                var reader = TimeText($0)
                return Self.ofDay(reader.time() - reader.zone())
            }
        case "timestamp":
            self = .time(settings, zone) {
                zone.instant(localMicroseconds: ColumnType.instant($0))
            }
        case "timestamptz": self = .time(settings, zone) { ColumnType.instant($0) }
        default: return nil
        }
    }

    // MARK: Numbers and strings

    private static func string(_ text: ArraySlice<UInt8>) -> String {
        String(decoding: text, as: UTF8.self)
    }

    private static let text = PolledType(.string) { .string(string($0)) }

    /// The mapping to float64. It also parses `money` values, by dropping the dollar sign and
    /// commas.
    private static let double = PolledType(.float64) { text in
        Double(string(ArraySlice(text.filter { $0 != 36 && $0 != 44 }))).map { .float64($0) }
            ?? .null
    }

    private static func integer(_ type: SchemaType) -> PolledType {
        let schema = SchemaBuilder(type)
        return PolledType(schema) { text in
            guard let number = whole(text) else { return .null }
            switch type {
            case .int8: return Int8(exactly: number).map { .int8($0) } ?? .null
            case .int16: return Int16(exactly: number).map { .int16($0) } ?? .null
            case .int32: return Int32(exactly: number).map { .int32($0) } ?? .null
            default: return .int64(number)
            }
        }
    }

    private init(_ schema: SchemaBuilder, _ read: @escaping Reader) {
        self.schema = schema
        self.read = read
    }

    /// Parses an integer. Accepts a fractional part that has only zeros.
    static func whole(_ text: ArraySlice<UInt8>) -> Int64? {
        let parts = text.split(
            separator: UInt8(ascii: "."), maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 1 || parts[1].allSatisfy({ $0 == UInt8(ascii: "0") }) else {
            return nil
        }
        return parts.first.flatMap { Int64(string($0)) }
    }

    /// Maps one bit to a Boolean, up to eight bits to a number, and more to the bytes of their
    /// text.
    private static func bits(_ count: Int32) -> PolledType {
        if count <= 1 { return PolledType(.boolean) { .boolean($0.first == UInt8(ascii: "1")) } }
        guard count <= 8 else { return PolledType(.bytes) { .bytes(Array($0)) } }
        return PolledType(.int8) { text in
            .int8(Int8(bitPattern: text.reduce(0) { $0 << 1 | ($1 & 1) }))
        }
    }

    private static func numeric(_ modifier: Int32, _ settings: PollingSettings) -> PolledType {
        let form = settings.numberMapping
        // If precision and scale are not declared, the driver reports 0 for both.
        let precision = modifier < 0 ? 0 : (modifier - 4) >> 16 & 0xffff
        // A negative scale rounds to tens or more.
        let declared = modifier < 0 ? 0 : ColumnType.scale(modifier)
        let scale = max(0, declared)
        let digits = precision + scale - declared
        let isSmall = digits <= 18
        switch form {
        case .precisionOnly, .bestFit, .bestFitEagerDouble:
            if isSmall, scale == 0 {
                let widths: [(Int32, SchemaType)] = [(9, .int64), (4, .int32), (2, .int16)]
                return integer(widths.first { digits > $0.0 }?.1 ?? .int8)
            }
            if scale > 0, form == .bestFitEagerDouble || (form == .bestFit && isSmall) {
                return double
            }
        case .none: break
        }
        var type = decimal(scale: modifier < 0 ? settings.undeclaredScale : scale)
        type.schema.parameters.append(.init("connect.decimal.precision", String(precision)))
        return type
    }

    /// Pads numbers to a scale. Numbers with more significant fractional digits do not fit.
    private static func decimal(scale: Int32) -> PolledType {
        PolledType(.decimal(scale: scale)) { text in
            let point = text.firstIndex(of: UInt8(ascii: ".")) ?? text.endIndex
            var fraction = text[point...].dropFirst()
            while fraction.last == UInt8(ascii: "0") { fraction.removeLast() }
            guard fraction.count <= scale else { return .null }
            let zeros = repeatElement(UInt8(ascii: "0"), count: Int(scale) - fraction.count)
            let padded = text[..<point] + [UInt8(ascii: ".")] + fraction + zeros
            return ConnectDecimal(string(padded)).map { .decimal($0) } ?? .null
        }
    }

    // MARK: Times

    private static func ofDay(_ time: Int64) -> ConnectValue {
        let day = ISOTime.microsecondsPerDay
        return .date(((time % day + day) % day) / 1000)
    }

    /// - Parameter parse: parses a value to µs since 1970, in the proleptic Gregorian calendar.
    private static func time(
        _ settings: PollingSettings, _ zone: TimeZoneOffsets,
        _ parse: @escaping @Sendable (ArraySlice<UInt8>) -> Int64
    ) -> PolledType {
        let calendar = settings.calendar.value
        let instant: @Sendable (ArraySlice<UInt8>) -> Int64 = { text in
            if ColumnType.isInfinite(text) { return ColumnType.instant(text) }
            guard calendar == .legacy else { return parse(text) }
            let day = Int64(ColumnType.days(text))
            let shift = calendar.day(namedLike: day) - day
            return parse(text) &+ shift &* ISOTime.microsecondsPerDay
        }
        func iso(_ zeros: String) -> PolledType {
            PolledType(.string) { text in
                let local = zone.local(microseconds: instant(text)).time
                return .string(TimeZoneOffsets.text(local, separator: "T", digits: 6) + zeros)
            }
        }
        switch settings.granularity.value {
        case .connect:
            return PolledType(.timestamp) {
                .date(
                    ColumnType.isInfinite($0)
                        ? instant($0) : instant($0).roundedDown(to: 1000) / 1000)
            }
        case .microseconds: return PolledType(.int64) { .int64(instant($0)) }
        case .microsecondText: return PolledType(.string) { .string("\(instant($0))") }
        case .microsecondISO: return iso("")
        case .nanoseconds: return PolledType(.int64) { .int64(instant($0) &* 1000) }
        case .nanosecondText: return PolledType(.string) { .string("\(instant($0) &* 1000)") }
        case .nanosecondISO: return iso("000")
        }
    }
}
