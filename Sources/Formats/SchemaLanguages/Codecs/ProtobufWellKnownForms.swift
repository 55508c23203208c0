import KafkaText
import KafkaWire

/// The well-known types that have special JSON forms: `Timestamp` is a date, `StringValue` a
/// string, and `Struct` any object.
extension ProtobufCodec {
    private static let package = "google.protobuf."

    private static func isWrapper(_ name: Substring) -> Bool {
        name.hasSuffix("Value") && name != "Value" && name != "ListValue" && name != "NullValue"
    }

    /// Encodes a value of a well-known type. Returns nil for any other type.
    func writeWellKnown(
        _ value: JSONValue, as message: String, _ budget: SchemaBudget
    ) throws(DataError) -> ProtobufWriter? {
        guard message.hasPrefix(Self.package) else { return nil }
        let name = message.dropFirst(Self.package.count)
        let fields: KeyValuePairs<String, JSONValue?>
        switch name {
        case "Timestamp":
            try budget.spend(16)
            let time = try ProtobufTime(timestamp: value.string ?? "")
            fields = ["seconds": .integer(time.seconds), "nanos": .integer(time.nanoseconds)]
        case "Duration":
            let time = try ProtobufTime(duration: value.string ?? "")
            fields = ["seconds": .integer(time.seconds), "nanos": .integer(time.nanoseconds)]
        case "FieldMask":
            let paths = (value.string ?? "").split(separator: ",")
            fields = ["paths": .array(paths.map { .string(String($0)) })]
        case "Any": fields = try any(value, budget)
        case "Struct": fields = ["fields": value]
        case "ListValue": fields = ["values": value]
        case "Value":
            switch value {
            case .null: fields = ["nullValue": .integer(0)]
            case .boolean: fields = ["boolValue": value]
            case .number: fields = ["numberValue": value]
            case .string: fields = ["stringValue": value]
            case .array: fields = ["listValue": value]
            case .object: fields = ["structValue": value]
            }
        case _ where Self.isWrapper(name): fields = ["value": value]
        default: return nil
        }
        return try writeFields(of: .members(fields), as: message, budget)
    }

    /// Converts a message's decoded fields to its JSON form.
    func wellKnown(
        _ object: JSONObject, _ message: String, _ budget: SchemaBudget
    ) throws(DataError) -> JSONValue {
        guard message.hasPrefix(Self.package) else { return .object(object) }
        let name = message.dropFirst(Self.package.count)
        let time = ProtobufTime(
            seconds: object["seconds"]?.string.flatMap { Int64($0) } ?? 0,
            nanoseconds: object["nanos"]?.integer.flatMap { Int32(exactly: $0) } ?? 0)
        switch name {
        case "Timestamp": return .string(try time.timestamp)
        case "Duration": return .string(time.duration)
        case "FieldMask":
            let paths = object["paths"]?.array?.compactMap(\.string) ?? []
            return .string(paths.joined(separator: ","))
        case "Any": return try any(object, budget)
        case "Struct": return object["fields"] ?? .object(JSONObject())
        case "ListValue": return object["values"] ?? .array([])
        case "Value":
            return object["nullValue"] == nil ? object.members.first?.value ?? .null : .null
        case _ where Self.isWrapper(name): return object["value"] ?? .null
        default: return .object(object)
        }
    }

    // MARK: `Any` messages

    private func any(
        _ value: JSONValue, _ budget: SchemaBudget
    ) throws(DataError) -> KeyValuePairs<String, JSONValue?> {
        guard var object = value.object, let type = object["@type"]?.string else {
            throw DataError("an Any must be an object whose \"@type\" names its type")
        }
        try budget.spend(object.members.count)
        object["@type"] = nil
        let name = String(type.split(separator: "/").last ?? "")
        let content = hasForm(name) ? object["value"] ?? .null : .object(object)
        let bytes = try write(content, as: name, budget).bytes
        try budget.spend(bytes.count / 16)
        return ["typeUrl": .string(type), "value": ProtobufNumber.json(data: bytes)]
    }

    private func any(_ object: JSONObject, _ budget: SchemaBudget) throws(DataError) -> JSONValue {
        let type = object["typeUrl"]?.string ?? ""
        let name = String(type.split(separator: "/").last ?? "")
        var members: [(String, JSONValue)] = [("@type", .string(type))]
        if !knows(name) {
            // A type that the schema does not import is left undecoded.
            members.append(("value", object["value"] ?? .null))
        } else {
            let bytes = try ProtobufNumber.data(object["value"] ?? .string(""))
            // Each level of nested `Any` holds its own copies of the data.
            try budget.allocate(4 * bytes.count)
            try budget.spend(bytes.count / 16)
            let content = try read([bytes.indices], of: bytes, as: name, budget)
            if !hasForm(name), let object = content.object {
                try budget.spend(object.members.count)
                members += object.members.map { ($0.name, $0.value) }
            } else {
                members.append(("value", content))
            }
        }
        return .object(JSONObject(members))
    }

    /// Returns whether a message has a special JSON form.
    private func hasForm(_ name: String) -> Bool {
        guard name.hasPrefix(Self.package) else { return false }
        let name = name.dropFirst(Self.package.count)
        return Self.isWrapper(name)
            || ["Timestamp", "Duration", "FieldMask", "Struct", "Value", "ListValue", "Any"]
                .contains(name)
    }
}
