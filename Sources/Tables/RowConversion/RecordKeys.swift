import KafkaRecords
import KafkaText

/// Decodes the keys of records, so that a key stays the same when its schema changes.
///
/// A key with a registered or embedded schema is compared by the name of its type and by its
/// fields. Any other key is compared by its bytes.
package struct RecordKeys {
    /// The result of `read`.
    package enum Outcome: Equatable {
        case read
        /// The key has the ID of a schema that the registry lacks, so its identity is unknown.
        case unknown(String)
        /// The schema registry is unavailable.
        case wait(String)
    }

    /// Fills the columns of the key's fields.
    var filler = RowFiller()
    /// The last key as a record or object; nil if it has no fields.
    private(set) var decoded: (value: Value, format: RecordFormat)?
    /// Whether those fields can fill columns.
    private(set) var hasColumns = true
    /// The bytes by which the last key is compared; empty if those are its own.
    package private(set) var identity: [UInt8] = []
    /// The rules that the table needs for the last key; nil if it has them.
    package private(set) var neededRules: KeyRules?
    private let rules: KeyRules
    private var formats = RecordFormats(.key)
    /// Whether a field that has its default is the same as an absent one. A database's defaults
    /// change without changing any key.
    private let omitsDefaults: Bool

    /// - Parameter isChange: whether the keys are those of a database table.
    package init(isChange: Bool, rules: KeyRules) {
        omitsDefaults = !isChange
        self.rules = rules
    }

    /// Returns whether a key could have fields, which is cheaper to find out than `read`.
    @inline(__always) package func mayHaveFields(_ key: some Collection<UInt8>, hasHeader: Bool)
        -> Bool
    {
        hasHeader || rules.header != nil || key.first == .brace || key.first == 0 && key.count > 5
    }

    /// Forgets the last key.
    @inline(__always) mutating func clear() {
        guard decoded != nil else { return }
        decoded = nil
        neededRules = nil
        identity.removeAll(keepingCapacity: true)
        filler.forgetOverflow()
        hasColumns = true
    }

    /// Keeps the last key's fields out of the row.
    mutating func dropFields() {
        filler.forgetOverflow()
        hasColumns = false
    }

    /// Decodes a key. One that cannot be decoded is only bytes.
    ///
    /// - Parameter header: the record's `SchemaID.keyHeader`.
    package mutating func read(_ key: [UInt8], header: [UInt8]?, schemas: some SchemaLookup)
        -> Outcome
    {
        clear()
        guard mayHaveFields(key, hasHeader: header != nil) else { return .read }
        // The ID 0 starts every small long.
        if header != nil || SchemaID(prefixOf: key) != .number(0) {
            let outcome = decode(key, header, schemas)
            guard decoded == nil, outcome == .read else { return outcome }
        }
        // A tool that writes a tombstone may copy only the key's bytes.
        return header == nil && rules.header != nil ? decode(key, rules.header, schemas) : .read
    }

    private mutating func decode(_ key: [UInt8], _ header: [UInt8]?, _ schemas: some SchemaLookup)
        -> Outcome
    {
        do {
            guard
                case (var value, let format)? = try formats.decode(
                    key, header: header, schemas: schemas, into: &filler.values)
            else { return .read }
            if format.isWrapped {
                filler.values[0] = value
                value = Value(.record, 0..<1)
            }
            guard value.kind == .record || value.kind == .object else { return .read }
            decoded = (value, format)
            guard format.row != Shapes.any else { return .read }
            identify(value, format)
            if header != nil || key.first == 0 { learn(from: format, header) }
        } catch {
            if case .unavailable(let reason) = error { return .wait(reason) }
            if case .unknown(let error) = error, rules.hasSchemas { return .unknown("\(error)") }
        }
        return .read
    }

    /// Sets `neededRules` for a key with a registered schema.
    private mutating func learn(from format: RecordFormat, _ header: [UInt8]?) {
        let isNewHeader = header != nil && rules.header == nil
        guard isNewHeader || format.keyFields?.isLearned != true else { return }
        var needed = rules
        needed.hasSchemas = true
        if isNewHeader {
            needed.header = header.map { Array($0.prefix(KeyRules.maxHeaderBytes)) }
        }
        for (field, _, name) in format.keyFields?.sorted ?? [] where omitsDefaults {
            guard let text = format.shapes.defaults[field], text != "null",
                text.utf8.count <= KeyRules.maxDefaultLength,
                needed.defaults.count < KeyRules.maxDefaults
            else { continue }
            needed.defaults[name] = needed.defaults[name] ?? text
        }
        if needed == rules { format.keyFields?.isLearned = true } else { neededRules = needed }
    }

    private mutating func identify(_ key: Value, _ format: RecordFormat) {
        let fields = format.keyFields ?? KeyFields(format)
        format.keyFields = fields
        let shapes = format.shapes
        let shape = shapes[format.row]
        identity += fields.prefix
        for (field, label, name) in fields.sorted {
            let value = filler.values.member(shapes.names[field], of: key, shape, in: shapes)
            guard value.kind != .null, !isDefault(value, of: field, named: name, shapes) else {
                continue
            }
            identity += label
            guard append(value, shapes[shapes.fields[field].shape], shapes) else {
                return identity.removeAll()
            }
        }
        // JSON Schema allows members that it does not declare.
        if key.kind == .object, key.count > 2 * fields.sorted.count, !append(key, shape, shapes) {
            identity.removeAll()
        }
    }

    private mutating func isDefault(
        _ value: Value, of field: Int, named name: String, _ shapes: Shapes
    ) -> Bool {
        guard omitsDefaults else { return false }
        if shapes.fields[field].absent != .null { return value.bits == 0 && value.count == 0 }
        guard !rules.defaults.isEmpty, let text = rules.defaults[name],
            let json = try? filler.values.jsonText(
                value, shapes[shapes.fields[field].shape], in: shapes)
        else { return false }
        return filler.values.equals(json, text)
    }

    /// Appends a tag, a length and the content. Returns false if the value is not valid.
    private mutating func append(_ value: Value, _ shape: Shape, _ shapes: Shapes) -> Bool {
        func append(_ tag: UInt8, _ number: Int64, to bytes: inout [UInt8]) {
            bytes.append(tag)
            for shift in stride(from: 0, to: 64, by: 8) {
                bytes.append(UInt8(truncatingIfNeeded: number >> shift))
            }
        }
        if value.kind == .integer, shape.kind != .enumeration {
            append(0, value.bits, to: &identity)
            return true
        }
        let isBytes = value.kind == .string || value.kind == .bytes
        guard let content = isBytes ? value : try? filler.values.jsonText(value, shape, in: shapes)
        else { return false }
        append(isBytes ? 1 : 2, Int64(content.count), to: &identity)
        identity += filler.values.bytes[content.range]
        return true
    }

    /// A hash of the names and types of the last key's fields. Keys of different forms are never
    /// equal, even if they identify the same row.
    package var form: UInt64 {
        guard let (key, format) = decoded else { return 0 }
        if let fields = format.keyFields { return fields.form }
        var hash: UInt64 = 1
        var index = key.start
        for _ in 0..<key.count / 2 {
            let name = filler.values[index]
            for position in name.range {
                hash = hash &* 31 &+ UInt64(filler.values.bytes[position])
            }
            hash &*= 131
            index = filler.values[name.next].next
        }
        return hash
    }

    /// Removes the fields that the record's value has too, whose columns are the value's.
    mutating func removeFields(of value: Value, _ format: RecordFormat, _ values: Values) {
        guard let (key, own) = decoded else { return }
        func isInValue(_ name: Span<UInt8>) -> Bool {
            var index = value.start
            for _ in 0..<(value.kind == .object ? value.count / 2 : 0) {
                if values.equals(values[index], name) { return true }
                index = values[values[index].next].next
            }
            for field in format.shapes[format.row].fields {
                let declared = format.shapes.names[field]
                if declared.utf8.span.equals(name) { return true }
            }
            return false
        }
        if key.kind == .record {
            for (field, slot) in zip(own.shapes[own.row].fields, key.range) {
                let name = own.shapes.names[field]
                if isInValue(name.utf8.span) { filler.values[slot].kind = .null }
            }
            return
        }
        var index = key.start
        var hasOwnField = !own.shapes[own.row].fields.isEmpty
        for _ in 0..<key.count / 2 {
            let name = filler.values[index]
            let isRemoved = isInValue(filler.values.bytes.span.extracting(name.range))
            if isRemoved { filler.values[name.next].kind = .null } else { hasOwnField = true }
            index = filler.values[name.next].next
        }
        if !hasOwnField { dropFields() }
    }
}

/// The fields of one format of keys, in the order in which they are compared.
struct KeyFields {
    /// The start of each identity, with the name of the key's type.
    let prefix: [UInt8]
    /// The indexes in `Shapes.fields`, each with the bytes that stand for its name, and with its
    /// name in `KeyRules.defaults`.
    let sorted: [(field: Int, label: [UInt8], name: String)]
    /// Whether the rules have all that they can learn from this format.
    var isLearned = false
    /// See `RecordKeys.form`.
    let form: UInt64

    init(_ format: RecordFormat) {
        let shapes = format.shapes
        let name = shapes.recordNames[format.row] ?? ""
        // No string starts with this byte, so an identity is not the bytes of a plain key.
        prefix = [0xff] + name.utf8 + [0]
        sorted = shapes[format.row].fields.map { field in
            let label =
                shapes.identity(of: field, in: format.row) ?? shapes.aliases[field]?.first
                ?? shapes.names[field]
            return (field, Array(label.utf8) + [0], "\(name).\(label)")
        }.sorted { $0.label.lexicographicallyPrecedes($1.label) }
        form =
            sorted.reduce(name) { text, entry in
                let shape = shapes[shapes.fields[entry.field].shape]
                let kind = shape.kind == .int ? .long : shape.kind
                return "\(text),\(shapes.names[entry.field]):\(kind):\(shape.unit?.rawValue ?? ""):"
                    + "\(shape.scale)"
            }.stableHash
    }
}
