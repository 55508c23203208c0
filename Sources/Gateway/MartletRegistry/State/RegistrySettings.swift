import KafkaText
import SchemaLanguages

/// Resolves a subject's settings: its own, then its context's, then the global ones.
extension RegistryState {
    /// Returns a subject's effective settings, resolving each one separately.
    func settings(of subject: SubjectName) -> SubjectSettings {
        var object = JSONObject()
        for key in scopes(of: subject).reversed() {
            for member in configs[key]?.members ?? [] { object[member.name] = member.value }
        }
        return settings(object)
    }

    /// Returns configured settings, with the default compatibility level if they have none.
    func settings(_ configured: JSONObject?) -> SubjectSettings {
        var object = configured ?? JSONObject()
        if object["compatibilityLevel"].filled == nil {
            object["compatibilityLevel"] = .string(defaultLevel.rawValue)
        }
        return SubjectSettings(object: object)
    }

    /// Returns a subject's effective mode.
    func mode(of subject: SubjectName) -> RegistryMode {
        if modes[nil] == .readOnlyOverride { return .readOnlyOverride }
        for key in scopes(of: subject) { if let mode = modes[key] { return mode } }
        return .readWrite
    }

    /// Returns the scopes that may hold a subject's settings, most specific first.
    private func scopes(of subject: SubjectName) -> [UTF8Key?] {
        let context =
            subject.context == SubjectName.defaultContext ? nil : UTF8Key(subject.contextText)
        let global = UTF8Key(":\(SubjectName.globalContext):")
        return (subject.isContext ? [] : [subject.key]) + [context, global]
    }
}

/// The configured settings, under the names used in records.
struct SubjectSettings: Sendable {
    let object: JSONObject

    /// The setting names, in the order used in records.
    static let names = [
        "alias", "aliasForDeks", "normalize", "validateFields", "validateNewSchemas",
        "validateRules", "compatibilityLevel", "compatibilityPolicy", "compatibilityGroup",
        "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet",
    ]

    var level: CompatibilityLevel {
        object["compatibilityLevel"]?.string.flatMap(CompatibilityLevel.init) ?? .backward
    }
    var normalizes: Bool { object["normalize"]?.boolean ?? false }
    var isLenient: Bool { object["compatibilityPolicy"]?.string == "LENIENT" }
    /// The validation of new schemas, which covers names and default values unless disabled.
    var checks: SchemaChecks {
        object["validateNewSchemas"]?.boolean ?? true ? .all : .structure
    }
    /// The name of a metadata property. Only schemas with the same value for it must be compatible.
    var group: String? { object["compatibilityGroup"]?.string }
    /// Whether the reserved field names in a schema's metadata are enforced.
    var validatesFields: Bool { object["validateFields"]?.boolean ?? false }
    /// Whether the settings add metadata or rules to new schemas.
    var hasDefaultsOrOverrides: Bool {
        Self.names.contains {
            ($0.hasSuffix("Metadata") || $0.hasSuffix("RuleSet")) && object[$0].filled != nil
        }
    }

    /// The settings as a response body.
    var json: JSONValue { .object(object) }
}
