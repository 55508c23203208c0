import KafkaText

/// The wire layout of a message type, computed once per type.
package struct ProtobufLayout: Sendable {
    package indirect enum Kind: Sendable {
        case scalar(ProtobufScalar)
        /// An enum. If several constants share a number, `names` has the first of them.
        case enumeration(names: [Int: String], numbers: UTF8Dictionary<Int>)
        /// A message type, by its full name.
        case message(String)
        case map(key: ProtobufScalar, value: Kind)
    }

    struct Field: Sendable {
        let number: Int
        var name: String
        var jsonName: String
        let kind: Kind
        let isRepeated: Bool
        let isPacked: Bool
        /// Whether an unset field is distinguished from one with the default value.
        let hasPresence: Bool
        let isRequired: Bool
        /// Whether a message is enclosed in group tags instead of having a length.
        let isDelimited: Bool
        /// The index of the enclosing oneof.
        let oneof: Int?
    }

    private(set) var fields: [Field] = []
    private(set) var requiredFields: [Field] = []
    private(set) var hasDelimitedFields = false
    private var byNumber: [Int: Int] = [:]
    private var byName: UTF8Dictionary<Int> = [:]

    func field(_ number: Int) -> Field? { byNumber[number].map { fields[$0] } }
    /// Returns a field by its declared name or JSON name.
    func field(_ name: String) -> Field? { byName[name].map { fields[$0] } }

    private mutating func add(_ field: Field, isExtension: Bool = false) {
        // Skip a field whose number is invalid or duplicate. The numbers of extensions, and those
        // in stored schemas, have not been validated.
        guard (1...ProtobufParser.maxNumber).contains(field.number), byNumber[field.number] == nil
        else { return }
        fields.append(field)
        if field.isRequired { requiredFields.append(field) }
        if field.isDelimited { hasDelimitedFields = true }
        byNumber[field.number] = fields.count - 1
        byName[field.name] = fields.count - 1
        if !isExtension { byName[field.jsonName] = fields.count - 1 }
    }

    /// Returns a field's JSON name: `myField` for `my_field`.
    static func jsonName(_ name: String) -> String {
        var text = ""
        var isUpper = false
        for character in name {
            if character == "_" {
                isUpper = true
            } else {
                text += isUpper ? character.uppercased() : String(character)
                isUpper = false
            }
        }
        return text
    }
}

extension ProtobufLayout {
    init(_ name: String, _ message: ProtobufMessage, _ types: ProtobufTypes) {
        let features = types[name]?.features ?? ProtobufFeatures()
        let oneofs = message.oneofs.enumerated().map { ($1.fields + $1.groups, Optional($0)) }
        for (fields, oneof) in [(message.fields + message.groups, nil)] + oneofs {
            for field in fields {
                if let field = Self.field(field, in: name, types, features, oneof: oneof) {
                    add(field)
                }
            }
        }
    }

    /// Adds an extension field, which is declared outside the message.
    mutating func addExtension(
        _ field: ProtobufField, in scope: String, _ types: ProtobufTypes
    ) {
        let name = scope.isEmpty ? field.name : "\(scope).\(field.name)"
        guard var field = Self.field(field, in: scope, types, ProtobufFeatures(), oneof: nil) else {
            return
        }
        field.name = "[\(name)]"
        field.jsonName = "[\(name)]"
        add(field, isExtension: true)
    }

    private static func field(
        _ field: ProtobufField, in scope: String, _ types: ProtobufTypes,
        _ defaults: ProtobufFeatures, oneof: Int?
    ) -> Field? {
        let kind: Kind
        if let parts = types.mapTypes(of: field, in: scope) {
            guard let key = ProtobufScalar(rawValue: parts.key),
                let value = Self.kind(parts.value, in: scope, types)
            else { return nil }
            kind = .map(key: key, value: value)
        } else {
            guard let found = Self.kind(field.type, in: scope, types) else { return nil }
            kind = found
        }
        let isMap = if case .map = kind { true } else { false }
        let isMessage = if case .message = kind { true } else { false }
        var jsonName = jsonName(field.name)
        if case .string(let given)? = field.option("json_name") { jsonName = given }
        let isRepeated = field.label == .repeated
        let features = defaults.resolved(for: field)
        return Field(
            number: field.number, name: field.name, jsonName: jsonName, kind: kind,
            isRepeated: isRepeated, isPacked: isRepeated && kind.canBePacked && features.isPacked,
            hasPresence: !isRepeated && !isMap
                && (isMessage || oneof != nil || features.presence != .implicit),
            isRequired: features.presence == .required,
            isDelimited: isMessage && features.isDelimited, oneof: oneof)
    }

    private static func kind(_ type: String, in scope: String, _ types: ProtobufTypes) -> Kind? {
        if let scalar = ProtobufScalar(rawValue: type) { return .scalar(scalar) }
        guard let name = types.resolve(type, in: scope), let entry = types[name] else {
            return nil
        }
        return entry.constants.map { .enumeration(names: $0.names, numbers: $0.numbers) }
            ?? .message(name)
    }
}

extension ProtobufLayout.Kind {
    /// Whether repeated values can be packed: true for numbers, Booleans and enums.
    package var canBePacked: Bool {
        switch self {
        case .scalar(.string), .scalar(.bytes), .message, .map: false
        default: true
        }
    }
}
