import KafkaText
import SchemaLanguages

/// A decoded value. Its bytes and its children are in the `Values` that it belongs to.
struct Value {
    enum Kind {
        /// `bits` is the value. An `unsigned` is above `Int64.max`, and a float is widened.
        case null, boolean, integer, unsigned, float, double
        /// JSON text: an integer beyond 64 bits, or another number, whose nearest double is `bits`.
        case bigInteger, number
        /// Bytes. The UTF-8 of a string has not been validated.
        case string, bytes
        /// Consecutive values, one for each field of its shape.
        case record
        /// Linked values, of which `bits` is the last. In an object, keys and values alternate.
        case list, object
        /// The key of a member that a later one replaces.
        case duplicate
        /// `bits` is in days or microseconds.
        case date, time, timestamp, timestamptz
        /// Big-endian two's complement bytes, whose scale is `bits`.
        case decimal
    }

    var bits: Int64 = 0
    /// The first byte or child, their number, and the next value in the same list or object.
    private var first: Int32 = 0
    private var length: Int32 = 0
    private var following: Int32 = 0
    var kind = Kind.null

    init(_ kind: Kind = .null, _ bits: Int64 = 0) {
        self.kind = kind
        self.bits = bits
    }

    init(_ kind: Kind, real: Double) { self.init(kind, Int64(bitPattern: real.bitPattern)) }

    init(_ kind: Kind, _ range: Range<Int>, bits: Int64 = 0) {
        self.init(kind, bits)
        start = range.lowerBound
        count = range.count
    }

    var start: Int {
        get { Int(first) }
        set { first = Int32(truncatingIfNeeded: newValue) }
    }
    var count: Int {
        get { Int(length) }
        set { length = Int32(truncatingIfNeeded: newValue) }
    }
    var next: Int {
        get { Int(following) }
        set { following = Int32(truncatingIfNeeded: newValue) }
    }
    var range: Range<Int> { start..<start + count }
    var real: Double { Double(bitPattern: UInt64(bitPattern: bits)) }
}

/// The values of one record, in storage that is reused for the next. Every format is decoded to
/// this form, in which fields can be visited in any order and more than once.
struct Values {
    private var all: [Value] = []
    /// The record's bytes, followed by those that decoding adds.
    var bytes: [UInt8] = []
    /// Whether messages must not contain values.
    var hidesContent = false
    private var remaining = 0
    private var maxBytes = 0

    subscript(index: Int) -> Value {
        @inline(__always) get { all[index] }
        @inline(__always) set { all[index] = newValue }
    }

    /// Starts a record, whose root is the null at index 0.
    mutating func reset(to input: [UInt8]) {
        // One huge record must not pin its memory for as long as the table exists.
        all.removeAll(keepingCapacity: all.capacity < 1 << 16)
        bytes.removeAll(keepingCapacity: bytes.capacity < 1 << 21)
        all.append(Value())
        if !input.isEmpty { bytes += input }
        remaining = RowLimits.values - 1
        maxBytes = input.count + RowLimits.addedBytes
    }

    /// Counts work against the limit of values.
    @inline(__always) mutating func spend(_ count: Int) throws(DataError) {
        remaining -= count
        if remaining < 0 { throw DataError("it has more than \(RowLimits.values) values") }
    }

    /// Throws if decoding has added too many bytes.
    func checkSize(adding count: Int = 0) throws(DataError) {
        guard bytes.count + count > maxBytes else { return }
        throw DataError("decoding adds more than \(RowLimits.addedBytes) bytes to the record")
    }

    /// Throws if containers are nested too deeply.
    @inline(__always) static func check(depth: Int) throws(DataError) {
        guard depth >= SchemaLimits.depth else { return }
        throw DataError("its values are nested deeper than \(SchemaLimits.depth) levels")
    }

    /// Adds a value, without counting it, and returns its index.
    @inline(__always) mutating func add(_ value: Value) -> Int {
        all.append(value)
        return all.count - 1
    }

    /// Adds nulls for the fields of a record, without counting them, and returns the record.
    @inline(__always) mutating func addRecord(_ count: Int) -> Value {
        all.append(contentsOf: repeatElement(Value(), count: count))
        return Value(.record, all.count - count..<all.count)
    }

    /// Copies bytes, and returns a value that refers to them.
    mutating func store(_ kind: Value.Kind, _ content: some Collection<UInt8>) -> Value {
        let start = bytes.count
        bytes.append(contentsOf: content)
        return Value(kind, start..<bytes.count)
    }

    /// Appends the value at `index` to a list or object.
    @inline(__always) mutating func link(_ index: Int, to container: inout Value) {
        if container.count == 0 {
            container.start = index
        } else {
            all[Int(container.bits)].next = index
        }
        container.bits = Int64(index)
        container.count += 1
    }

    /// Returns the indexes of a container's children. It allocates, so it is for rare paths.
    func children(of value: Value) -> [Int] {
        if value.kind == .record { return Array(value.range) }
        guard value.kind == .list || value.kind == .object, value.count > 0 else { return [] }
        return Array(sequence(first: value.start) { all[$0].next }.prefix(value.count))
    }

    /// Returns whether a value is null, or a container of nothing but such values.
    mutating func isVoid(_ value: Value) -> Bool {
        guard [.list, .record, .object].contains(value.kind) else { return value.kind == .null }
        if value.kind == .object, value.count > 0 {
            // The last member usually decides, and no duplicate can replace it.
            guard isVoid(all[Int(value.bits)]) else { return false }
            markDuplicates(in: value)
            return children(of: value).dropLast().enumerated().allSatisfy {
                $0 % 2 == 0 || isVoid(all[$1])
            }
        }
        return children(of: value).allSatisfy { isVoid(all[$0]) }
    }

    /// Returns whether a string or bytes has this content.
    @inline(__always) func equals(_ value: Value, _ other: Span<UInt8>) -> Bool {
        bytes.span.extracting(value.range).equals(other)
    }

    /// Returns whether a value is a string or bytes with this text.
    func equals(_ value: Value, _ text: String) -> Bool {
        (value.kind == .string || value.kind == .bytes) && value.count == text.utf8.count
            && bytes[value.range].elementsEqual(text.utf8)
    }

    /// Returns the text of a string; nil if it is another value or not valid UTF-8.
    func text(_ value: Value) -> String? {
        value.kind == .string ? String(validating: bytes[value.range], as: UTF8.self) : nil
    }

    /// Returns a member of a record or object; null if it has none of this name.
    func member(_ name: String, of value: Value, _ shape: Shape, in shapes: Shapes) -> Value {
        if value.kind == .record, let field = shapes.field(named: name, of: shape) {
            return all[value.start + field - shape.fields.lowerBound]
        }
        var found = Value()
        var index = value.start
        for _ in 0..<(value.kind == .object ? value.count / 2 : 0) {
            let member = all[all[index].next]
            if equals(all[index], name) { found = member }
            index = member.next
        }
        return found
    }

    /// Marks the members of an object whose key occurs again later, and sets their values to null.
    mutating func markDuplicates(in object: Value) {
        struct Key: Hashable {
            let bits: Int64
            let bytes: [UInt8]
        }
        guard object.count > 2, object.count > 32 || hasDuplicate(in: object) else { return }
        var seen: [Key: Int] = [:]
        for (position, index) in children(of: object).enumerated() where position % 2 == 0 {
            let key = all[index]
            guard ![.duplicate, .record, .list, .object].contains(key.kind) else { continue }
            let content = Key(bits: key.bits, bytes: Array(bytes[key.range]))
            guard let earlier = seen.updateValue(index, forKey: content) else { continue }
            all[earlier].kind = .duplicate
            all[all[earlier].next].kind = .null
        }
    }

    /// Compares all pairs of keys, which for a small object is cheaper than hashing them.
    private func hasDuplicate(in object: Value) -> Bool {
        var key = all[object.start]
        for remaining in (1..<object.count / 2).reversed() {
            var other = key
            for _ in 0..<remaining {
                other = all[all[other.next].next]
                guard other.bits == key.bits, other.count == key.count else { continue }
                guard key.kind == .string, other.kind == .string else { return true }
                if equals(other, bytes.span.extracting(key.range)) { return true }
            }
            key = all[all[key.next].next]
        }
        return false
    }
}
