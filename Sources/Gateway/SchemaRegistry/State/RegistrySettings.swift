import KafkaText
import SchemaLanguages

/// Settings of subjects: their own, else those of their context, else those of all.
extension RegistryState {
    /// Those that hold for a subject, one by one.
    func settings(of subject: SubjectName) -> SubjectSettings {
        var object = JSONObject()
        for key in scopes(of: subject).reversed() {
            for member in configs[key]?.members ?? [] { object[member.name] = member.value }
        }
        return SubjectSettings(object: object)
    }

    /// The mode that holds for a subject.
    func mode(of subject: SubjectName) -> RegistryMode {
        if modes[nil] == .readOnlyOverride { return .readOnlyOverride }
        for key in scopes(of: subject) { if let mode = modes[key] { return mode } }
        return .readWrite
    }

    /// Where settings of a subject may be, the nearest first.
    private func scopes(of subject: SubjectName) -> [UTF8Key?] {
        let context =
            subject.context == SubjectName.defaultContext ? nil : UTF8Key(subject.contextText)
        let global = UTF8Key(":\(SubjectName.globalContext):")
        return (subject.isContext ? [] : [subject.key]) + [context, global]
    }
}

/// What has been set, under the names that records have.
struct SubjectSettings: Sendable {
    let object: JSONObject

    /// In the order in which records have them.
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
    /// Checks names and default values of new schemas.
    var checks: SchemaChecks {
        object["validateNewSchemas"]?.boolean ?? true ? .all : .structure
    }
    /// A property of schemas: only those with the same value must be compatible.
    var group: String? { object["compatibilityGroup"]?.string }

    /// As the answer to a request for them.
    var json: JSONValue {
        var object = object
        if object["compatibilityLevel"] == nil {
            object["compatibilityLevel"] = .string(level.rawValue)
        }
        return .object(object)
    }
}
