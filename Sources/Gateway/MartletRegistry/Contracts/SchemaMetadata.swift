import KafkaText

/// The `metadata` of a schema: `tags` by path, `properties`, and the names of `sensitive`
/// properties.
enum SchemaMetadata {
    /// The property that holds the version of a schema that was registered with an explicit one. It
    /// makes the schema differ from earlier versions with the same text.
    private static let versionKey = "confluent:version"
    private static let reservedKey = "confluent:reserved"

    /// Checks that Confluent's registry and clients can read a request's metadata. Numbers and
    /// Booleans among the properties become strings, as they do there.
    static func validated(_ json: JSONValue?, _ path: String) throws(RegistryError) -> JSONValue? {
        guard let json = json.filled else { return nil }
        guard var object = json.object else { throw .invalidField(path, "an object", json) }
        object["properties"] = try json["properties"].stringMap("\(path).properties")
        _ = try json["sensitive"].strings("\(path).sensitive")
        if let tags = json["tags"].filled {
            guard let members = tags.object?.members else {
                throw .invalidField("\(path).tags", "an object", tags)
            }
            for member in members {
                _ = try Optional(member.value).strings("\(path).tags.\(member.name)")
            }
        }
        return .object(object)
    }

    /// Returns the `confluent:version` property.
    static func version(of metadata: JSONValue?) -> Int? {
        metadata?["properties"]?[versionKey]?.string.flatMap { Int($0) }
    }

    /// Returns the metadata with `confluent:version` set, or removed for nil.
    static func setting(version: Int?, in metadata: JSONValue?) -> JSONValue {
        var object = metadata?.object ?? JSONObject()
        var properties = object["properties"]?.object ?? JSONObject()
        properties[versionKey] = version.map { .string("\($0)") }
        object["properties"] = .object(properties)
        return .object(object)
    }

    /// Returns the field names in the `confluent:reserved` property.
    static func reservedFields(of metadata: JSONValue?) -> [String] {
        let list = metadata?["properties"]?[reservedKey]?.string ?? ""
        return list.split(separator: ",").map { String($0).javaTrimmed }.filter { !$0.isEmpty }
    }
}

extension SchemaContent {
    /// Returns whether a request with this metadata and these rules means a registered version.
    ///
    /// - Parameter isExact: false to also match if only one of them has `confluent:version`.
    func hasContract(of other: RegisteredSchema, isExact: Bool) -> Bool {
        var own = metadata
        var others = other.content.metadata
        let versions = (SchemaMetadata.version(of: own), SchemaMetadata.version(of: others))
        if !isExact, versions.0 == nil ? versions.1 != nil : versions == (other.version, nil) {
            own = SchemaMetadata.setting(version: nil, in: own)
            others = SchemaMetadata.setting(version: nil, in: others)
        }
        return own?.withoutDefaults == others?.withoutDefaults
            && ruleSet.map(RuleSet.comparable) == other.content.ruleSet.map(RuleSet.comparable)
    }
}

extension JSONValue {
    /// Metadata or rules without the members that clients may or may not send: null, false and
    /// empty collections. Lists of strings are sets, and are sorted.
    var withoutDefaults: JSONValue {
        if let elements = array {
            let strings = elements.compactMap(\.string)
            return strings.count == elements.count
                ? .strings(UTF8Set(strings).sortedByBytes())
                : .array(elements.map(\.withoutDefaults))
        }
        guard let members = object?.members else { return self }
        let defaults: [JSONValue] = [.null, false, .array([]), .object(JSONObject())]
        let kept = members.map { ($0.name, $0.value.withoutDefaults) }.filter {
            !defaults.contains($0.1)
        }
        return .object(JSONObject(kept))
    }
}

extension JSONValue? {
    /// Returns the elements of an optional array of strings, or throws 400.
    func strings(_ path: String) throws(RegistryError) -> [String] {
        guard let json = filled else { return [] }
        guard let strings = json.array?.compactMap(\.string), strings.count == json.array?.count
        else {
            throw .invalidField(path, "an array of strings", json)
        }
        return strings
    }

    /// Returns an optional object with its numbers and Booleans as strings. Throws 400 for arrays
    /// and objects in it.
    func stringMap(_ path: String) throws(RegistryError) -> JSONValue? {
        guard let json = filled else { return nil }
        guard var object = json.object else { throw .invalidField(path, "an object", json) }
        for member in object.members {
            switch member.value {
            case .string, .null: break
            case .number, .boolean: object[member.name] = .string(member.value.description)
            default: throw .invalidField("\(path).\(member.name)", "a string", member.value)
            }
        }
        return .object(object)
    }
}
