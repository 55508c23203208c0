import Iceberg
import KafkaText
import SchemaLanguages

/// A type that a record's schema declares, in a form that all schema languages share. It contains
/// no references, so that reading it for each cell costs no reference counting.
struct Shape: Equatable {
    /// The physical type. `any` is a JSON value whose type is inferred.
    enum Kind {
        case any, null, boolean, int, long, unsigned, float, double, string, bytes, fixed
        case enumeration, list, map, record, union
    }

    /// The logical type, or the conversion that a decoded value needs.
    enum Meaning {
        case plain, date, time, timestamp, timestamptz, uuid, decimal, variableDecimal, symbol
        /// A value that is stored as JSON text.
        case json
        /// A Protobuf message that stands for its only field.
        case wrapper
        /// A record without fields, which is only present or absent.
        case presence
        /// The JSON forms of bytes, of floating-point numbers, and of maps with other keys than
        /// strings.
        case base64, real, pairs
    }

    var kind: Kind
    var meaning = Meaning.plain
    /// The encoding of a Protobuf number.
    var scalar = ProtobufScalar.int32
    /// Indexes in `Shapes.fields`: the fields of a record, the branches of a union, the symbols of
    /// an enum, the element of a list, or the key and value of a map.
    var fields = 0..<0
    /// The digits of a decimal, or the bytes of a fixed type.
    var size = 0
    /// The scale of a decimal, or the microseconds in one unit of a time.
    var scale = 0
    /// The unit of a number that is a date or a time.
    var unit: NumberUnit?

    init(_ kind: Kind, _ meaning: Meaning = .plain) {
        self.kind = kind
        self.meaning = meaning
    }

    /// The type of a new column; nil unless it is primitive.
    var primitive: IcebergType? {
        switch meaning {
        case .date: .date
        case .time: .time
        case .timestamp: .timestamp
        case .timestamptz: .timestamptz
        case .uuid: .uuid
        case .presence: .boolean
        case .decimal where max(size - min(scale, 0), scale) <= 38:
            .decimal(precision: max(size - min(scale, 0), scale), scale: max(scale, 0))
        case .decimal, .variableDecimal, .symbol, .json: .string
        case .plain, .wrapper, .base64, .real, .pairs: physical
        }
    }

    private var physical: IcebergType? {
        switch kind {
        case .boolean: .boolean
        case .int: .int
        case .long: .long
        case .unsigned: .decimal(precision: 20, scale: 0)
        case .float: .float
        case .double: .double
        case .string, .enumeration: .string
        case .bytes: .binary
        case .fixed: size > 0 ? .fixed(size) : .binary
        case .any, .null, .list, .map, .record, .union: nil
        }
    }

    /// Makes this a decimal, unless the parameters are invalid.
    mutating func setDecimal(precision: Int?, scale: Int?) {
        let limit = RowLimits.decimalDigits
        guard let scale, (-limit...limit).contains(scale), precision ?? 1 > 0 else { return }
        meaning = .decimal
        self.scale = scale
        size = min(precision ?? 38 + min(scale, 0), limit)
        if size < 1 { size = limit }
    }

    /// Makes this number a date or a time.
    mutating func set(_ meaning: Meaning, in unit: NumberUnit) {
        self.meaning = meaning
        self.unit = unit
        if unit != .days { scale = Int(unit.nanoseconds / 1000) }
    }

    /// Applies a logical type of Connect or Debezium. Debezium's times of day stay numbers, since
    /// MySQL's exceed a day, and so do nanoseconds, which Iceberg's format 2 lacks.
    mutating func apply(connectName name: String?, parameters: JSONValue?) {
        let connect = name?.droppingBytePrefix("org.apache.kafka.connect.data.")
        let debezium = name?.droppingBytePrefix("io.debezium.")
        let isInteger = kind == .int || kind == .long
        switch connect ?? debezium {
        case "Date" where isInteger, "time.Date" where isInteger: set(.date, in: .days)
        case "Time" where isInteger: set(.time, in: .timeMillis)
        case "Timestamp" where isInteger: set(.timestamptz, in: .timestampMillis)
        case "time.Timestamp" where isInteger: set(.timestamp, in: .timestampMillis)
        case "time.MicroTimestamp" where isInteger: set(.timestamp, in: .timestampMicros)
        case "time.NanoTimestamp" where isInteger: unit = .timestampNanos
        case "time.Time" where isInteger: unit = .timeMillis
        case "time.MicroTime" where isInteger: unit = .timeMicros
        case "time.NanoTime" where isInteger: unit = .timeNanos
        case "time.ZonedTimestamp" where kind == .string: meaning = .timestamptz
        case "data.Uuid" where kind == .string: meaning = .uuid
        case "data.VariableScaleDecimal" where kind == .record: meaning = .variableDecimal
        case "Decimal" where kind == .bytes:
            func number(_ name: String) -> Int? { parameters?[name]?.string.flatMap { Int($0) } }
            setDecimal(precision: number("connect.decimal.precision"), scale: number("scale"))
        default: break
        }
    }
}

/// The types of one schema, which refer to each other by index and may form cycles.
struct Shapes {
    /// A use of a shape within another.
    struct Field {
        var shape: Int
        /// The number of a Protobuf field or of an enum's symbol.
        var number = 0
        /// For an Avro union with at most one type besides null, the indexes of its branches; -1
        /// for a branch that does not exist.
        var valueBranch = -1
        var nullBranch = -1
        /// The value of an absent Protobuf field is the zero of this kind.
        var absent = Value.Kind.null
        /// The positions of all members of the field's Protobuf oneof.
        var oneof = 0..<0
    }

    /// The index of the shape of undeclared JSON values.
    static let any = 0

    /// Whether values are JSON, whose objects may have members that are not declared.
    var isJSON = false
    /// Whether the fields' numbers identify them, as in Protobuf.
    var isNumbered = false
    /// The full names of records, by the index of their shapes. A renamed one has its former name.
    var recordNames: [Int: String] = [:]
    /// The Avro aliases, and the Avro defaults as JSON, by the index in `fields`.
    var aliases: [Int: [String]] = [:]
    var defaults: [Int: String] = [:]
    private(set) var all = [Shape(.any)]
    private(set) var fields: [Field] = []
    /// The name of each of `fields`.
    private(set) var names: [String] = []
    /// Indexes in `fields`, by the shape's first field and the number.
    private var numbered: [SIMD2<Int>: Int] = [:]

    subscript(index: Int) -> Shape {
        get { all[index] }
        set { all[index] = newValue }
    }

    /// Adds a shape and returns its index.
    mutating func add(_ shape: Shape) -> Int {
        all.append(shape)
        return all.count - 1
    }

    /// Adds a list, a map or a record of these shapes, and returns its index.
    mutating func add(_ kind: Shape.Kind, of members: [(String, Field)]) -> Int {
        let index = add(Shape(kind))
        define(index, members)
        return index
    }

    /// Sets the fields of a shape, which may have been added earlier so that they can refer to it.
    mutating func define(_ index: Int, _ members: [(String, Field)]) {
        let start = fields.count
        all[index].fields = start..<start + members.count
        for (name, field) in members {
            let key = SIMD2(start, field.number)
            if numbered[key] == nil { numbered[key] = fields.count }
            fields.append(field)
            names.append(name)
        }
    }

    /// Throws if a schema that is being compiled has become too deep or too large.
    func checkLimits(depth: Int) throws(DataError) {
        guard depth <= 2 * SchemaLimits.depth, fields.count <= RowLimits.fields else {
            throw DataError(
                "the schema has more than \(RowLimits.fields) fields, or its types are nested "
                    + "deeper than \(2 * SchemaLimits.depth) levels")
        }
    }

    /// Returns the index in `fields` of a shape's field or symbol. `guess` saves the search.
    @inline(__always) func field(number: Int, of shape: Shape, guess: Int) -> Int? {
        if shape.fields.contains(guess), fields[guess].number == number { return guess }
        return shape.fields.isEmpty ? nil : numbered[SIMD2(shape.fields.lowerBound, number)]
    }

    /// Returns the index in `fields` of a record's field.
    func field(named name: String, of shape: Shape) -> Int? {
        guard shape.kind == .record || shape.kind == .union else { return nil }
        return shape.fields.first { names[$0].hasSameBytes(as: name) }
    }

    /// Returns the message and number of a Protobuf field, which a new name does not change.
    func identity(of field: Int, in shape: Int) -> String? {
        isNumbered ? recordNames[shape].map { "\($0)#\(fields[field].number)" } : nil
    }

    /// Returns the shape of a list's elements or of a map's values; otherwise `any`.
    func element(of shape: Shape) -> Int {
        guard shape.kind == .list || shape.kind == .map else { return Self.any }
        return fields[shape.fields.upperBound - 1].shape
    }

    /// Returns the shape of a member of a record or a map; `any` if it is not declared.
    func member(named name: String, of shape: Shape) -> Int {
        if shape.kind == .map { return element(of: shape) }
        return field(named: name, of: shape).map { fields[$0].shape } ?? Self.any
    }

    /// Adds the shape that exactly fills a column, for the columns that the mapper itself writes.
    mutating func add(_ type: IcebergType) -> Int {
        let members = type.children.map { ($0.name, Field(shape: add($0.type))) }
        return switch type {
        case .structure: add(.record, of: members)
        case .list: add(.list, of: members)
        case .int: add(Shape(.int))
        case .long: add(Shape(.long))
        case .timestamptz: add(Shape(.long, .timestamptz))
        case .string: add(Shape(.string))
        default: add(Shape(.bytes))
        }
    }
}

extension Shapes {
    /// Returns a decoding error with the name of the field in which it occurred, if there is one.
    func locating(_ error: DataError, in field: Int?) -> DataError {
        field.map { DataError("field \(names[$0].excerpt): \(error)") } ?? error
    }
}
