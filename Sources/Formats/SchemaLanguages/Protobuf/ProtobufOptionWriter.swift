import KafkaText
import KafkaWire

/// Encodes options as the fields of their options message, as `protoc` does.
///
/// Each option is written on its own. Readers merge the occurrences of a message field, so
/// `(a).b = 1` and `(a).c = 2` form one value.
struct ProtobufOptionWriter {
    /// A field or extension, and the scope in which its type is resolved.
    private typealias Declaration = (field: ProtobufField, scope: String)

    private let types: ProtobufTypes
    private var extensions: UTF8Dictionary<Declaration> = [:]
    private let budget: SchemaBudget

    /// - Parameter extensions: with their declaring scopes. Of two with one name, the last counts.
    init(
        _ types: ProtobufTypes, _ extensions: [(scope: String, extension: ProtobufExtension)],
        _ budget: SchemaBudget
    ) {
        self.types = types
        self.budget = budget
        for (scope, extend) in extensions {
            for field in extend.fields {
                let name = scope.isEmpty ? field.name : "\(scope).\(field.name)"
                self.extensions[name] = (field, scope)
            }
        }
    }

    /// Writes a declaration's options to the field `number` of its descriptor, omitting those that
    /// no file defines.
    ///
    /// - Parameters:
    ///   - kind: the start of the options message's name, such as `Field`.
    ///   - scope: the scope in which the names of custom options are resolved.
    /// - Throws: `DataError` that names an option with an invalid value.
    func write(
        _ options: [ProtobufOption], _ kind: String, _ number: Int, in scope: String,
        to writer: inout ProtobufWriter
    ) throws(DataError) {
        var inner = ProtobufWriter()
        for option in options {
            let path = Self.path(option.name)
            guard let name = path.first,
                let declaration = try find(name, of: "google.protobuf.\(kind)Options", in: scope)
            else { continue }
            let value = path.dropFirst().reversed().reduce(option.value) {
                .message([.init($1, $0)])
            }
            do throws(DataError) { try write(value, as: declaration, in: scope, to: &inner) } catch
            {
                throw budget.locating(error, at: "option \(option.name.abbreviated)")
            }
        }
        if !inner.bytes.isEmpty { writer.message(number, inner) }
    }

    /// Splits an option's name: `(a.b).c` becomes `[a.b]` and `c`, as in a message literal.
    private static func path(_ name: String) -> [String] {
        var parts = [""]
        var isExtension = false
        for character in name {
            if character == ".", !isExtension {
                parts.append("")
            } else if character == "(" || character == ")" {
                isExtension = character == "("
                parts[parts.count - 1] += isExtension ? "[" : "]"
            } else {
                parts[parts.count - 1].append(character)
            }
        }
        return parts
    }

    /// Returns a field of a message, or the extension `[name]`, which is resolved like a type name.
    private func find(
        _ name: String, of message: String, in scope: String
    ) throws(DataError) -> Declaration? {
        if name.hasPrefix("[") {
            let name = String(name.dropFirst().dropLast())
            try budget.spend(ProtobufCosts.resolution(of: name, in: scope))
            return extensions.resolve(name, in: scope).flatMap { extensions[$0] }
        }
        guard case .message(let type)? = types[message]?.kind else { return nil }
        let fields = type.fieldsAndGroups
        try budget.spend(1 + fields.count / 8)
        return fields.first { $0.name == name || $0.group?.name == name }.map { ($0, message) }
    }

    private func write(
        _ value: ProtobufOption.Value, as declaration: Declaration, in scope: String,
        to writer: inout ProtobufWriter
    ) throws(DataError) {
        try budget.enter()
        defer { budget.leave() }
        if case .list(let elements) = value {
            for element in elements { try write(element, as: declaration, in: scope, to: &writer) }
            return
        }
        let field = declaration.field
        guard (1...ProtobufParser.maxNumber).contains(field.number) else {
            throw DataError("field \(field.name) has the invalid number \(field.number)")
        }
        if let scalar = ProtobufScalar(rawValue: field.type) {
            if scalar == .string || scalar == .bytes {
                guard let bytes = value.literal else { throw Self.mismatch(field) }
                return writer.data(field.number, bytes)
            }
            return try ProtobufNumber(value.json, scalar).write(field.number, to: &writer)
        }
        try budget.spend(ProtobufCosts.resolution(of: field.type, in: declaration.scope))
        let name = types.resolve(field.type, in: declaration.scope) ?? field.type
        if let constants = types[name]?.constants {
            var number = value.integer.flatMap { Int(exactly: $0) }
            if case .identifier(let word) = value { number = constants.numbers[word] }
            guard let number else { throw Self.mismatch(field) }
            return writer.varint(field.number, UInt64(bitPattern: Int64(number)))
        }
        guard case .message(let fields) = value else { throw Self.mismatch(field) }
        let inner = try message(fields, name, declaration, in: scope)
        try budget.spend(inner.bytes.count / 256)
        let features = types[declaration.scope]?.features ?? ProtobufFeatures()
        if field.mapTypes == nil, features.resolved(for: field).isDelimited {
            writer.group(field.number, inner)
        } else {
            writer.message(field.number, inner)
        }
    }

    /// Encodes a message literal of a named type, or one entry of a map.
    private func message(
        _ fields: [ProtobufOption.Field], _ type: String, _ outer: Declaration, in scope: String
    ) throws(DataError) -> ProtobufWriter {
        var writer = ProtobufWriter()
        for field in fields {
            var declaration = try find(field.name, of: type, in: scope)
            if let entry = outer.field.mapTypes, field.name == "key" || field.name == "value" {
                let (type, number) = field.name == "key" ? (entry.key, 1) : (entry.value, 2)
                declaration = (ProtobufField(nil, type, field.name, number), outer.scope)
            } else if type == "google.protobuf.Any", let slash = field.name.lastIndex(of: "/") {
                writer.string(1, String(field.name.dropFirst().dropLast()))
                let content = field.name[slash...].dropFirst().dropLast()
                declaration = (ProtobufField(nil, String(content), "value", 2), "")
            }
            guard let declaration else { throw DataError("\(type) has no field \(field.name)") }
            try write(field.value, as: declaration, in: scope, to: &writer)
        }
        return writer
    }

    private static func mismatch(_ field: ProtobufField) -> DataError {
        DataError("the value of \(field.name) is not a valid \(field.type)")
    }
}

extension ProtobufOption.Value {
    /// The value of a decimal, octal or hexadecimal literal.
    var integer: Int128? {
        guard case .number(let text) = self else { return nil }
        let isNegative = text.hasPrefix("-")
        let magnitude: UInt64? = ProtobufTokens.integer(String(text.dropFirst(isNegative ? 1 : 0)))
        return magnitude.map { isNegative ? -Int128($0) : Int128($0) }
    }

    /// A number or Boolean as Protobuf's JSON mapping writes it.
    fileprivate var json: JSONValue {
        if let integer, integer != 0 { return .integer(integer) }
        switch self {
        case .number(let text):
            return .number(text.last == "f" || text.last == "F" ? String(text.dropLast()) : text)
        case .identifier(let word):
            switch word.lowercased() {
            case "true", "t": return true
            case "false", "f": return false
            case "inf", "infinity": return "Infinity"
            case "-inf", "-infinity": return "-Infinity"
            case "nan", "-nan": return "NaN"
            default: return .string(word)
            }
        case .string(let text): return .string(text)
        default: return .null
        }
    }
}
