import KafkaConfig

/// A field name, or the path to a nested field (KIP-821).
struct FieldPath: Sendable {
    /// The path as written in the config.
    let text: String
    private let steps: [String]

    static let versionKey = TypedKey(
        "field.syntax.version", .string, default: "V1", allowed: .oneOfIgnoringCase(["V1", "V2"]),
        importance: .high,
        "The syntax of field names. V1 takes a name literally. V2 treats dots as a path to a "
            + "nested field; enclose a name that contains dots in backticks."
    )

    /// - Throws: `ConfigError` naming the key if a backtick is unmatched.
    init(_ text: String, _ config: PluginConfig, key: String) throws(ConfigError) {
        self.text = text
        guard config[Self.versionKey].uppercased() == "V2" else {
            steps = [text]
            return
        }
        guard let steps = Self.steps(Array(text)) else {
            throw .invalidValue(
                name: key, value: text,
                reason: "Unmatched backtick; write \\` for a backtick that is part of a name")
        }
        self.steps = steps
    }

    /// Splits a path at dots. A name that starts with a backtick extends to a backtick before a dot
    /// or at the end.
    private static func steps(_ path: [Character]) -> [String]? {
        var steps: [String] = []
        var index = 0
        while index < path.count {
            guard path[index] == "`" else {
                let end = path[index...].firstIndex(of: ".") ?? path.count
                steps.append(String(path[index..<end]))
                index = end + 1
                continue
            }
            var name = ""
            index += 1
            while true {
                guard index < path.count else { return nil }
                let isLast = index + 1 == path.count
                if path[index] == "`", isLast || path[index + 1] == "." {
                    if name.last != "\\" { break }
                    if isLast { return nil }
                    name.removeLast()
                }
                name.append(path[index])
                index += 1
            }
            steps.append(name)
            index += 2
        }
        if path.last == "." { steps.append("") }
        return steps
    }

    /// Returns the field in a struct's schema, or nil if it does not exist.
    func field(in schema: ConnectSchema) -> ConnectField? {
        var found: ConnectField?
        for step in steps {
            guard let field = (found?.schema ?? schema).field(step) else { return nil }
            found = field
        }
        return found
    }

    /// Returns the field's value in a struct, or null if the field or an enclosing struct is
    /// missing.
    func value(in value: ConnectStruct, fillsDefault: Bool) throws(DataError) -> ConnectValue {
        var current = value
        for step in steps.dropLast() {
            switch current[step] {
            case .struct(let next): current = next
            case nil, .null: return .null
            case let other?:
                throw DataError(
                    "cannot resolve the field path \(text): expected a struct at \(step), got "
                        + "\(other.typeName)"
                )
            }
        }
        guard let last = steps.last, let field = current.schema.field(last) else { return .null }
        return current.value(of: field, fillsDefault: fillsDefault)
    }

    /// Returns the value in nested maps, or null if the entry or an enclosing map is missing.
    func value(in map: ConnectMap) throws(DataError) -> ConnectValue {
        var current = map
        for step in steps.dropLast() {
            switch current[step] {
            case .map(let next): current = next
            case nil, .null: return .null
            case let other?:
                throw DataError(
                    "cannot resolve the field path \(text): expected a map at \(step), got "
                        + "\(other.typeName)"
                )
            }
        }
        return steps.last.flatMap { current[$0] } ?? .null
    }
}
