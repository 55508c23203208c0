import KafkaText
import SchemaLanguages

/// Changes the settings and modes of a subject, a context, or the whole registry (nil).
extension RegistryState {
    private func name(_ subject: SubjectName?) -> SubjectName { subject ?? SubjectName("") }

    /// Updates the settings in the request and keeps all others.
    func configure(
        _ subject: SubjectName?, _ request: JSONValue
    ) throws(RegistryError) -> RegistryDecision {
        try checkWritable(name(subject))
        guard let request = request.object else {
            throw RegistryError(
                400,
                "The request body must be a JSON object, such as {\"compatibility\": "
                    + "\"FULL\"}")
        }
        var settings = configs[subject?.key] ?? JSONObject()
        for member in request.members {
            // Requests call this setting `compatibility`; records and responses use
            // `compatibilityLevel`.
            let name = member.name == "compatibility" ? "compatibilityLevel" : member.name
            guard SubjectSettings.names.contains(name) else { continue }
            settings[name] = try Self.setting(name, member.value)
        }
        var value = JSONObject()
        var response = JSONObject()
        if let subject { value["subject"] = .string(subject.text) }
        for name in SubjectSettings.names {
            value[name] = settings[name]
            response[name == "compatibilityLevel" ? "compatibility" : name] = settings[name]
        }
        return RegistryDecision(
            records(.config(subject?.text), JSONValue.object(value).bytes), .object(response))
    }

    /// Validates a setting and returns it as it is stored; nil to remove it.
    private static func setting(_ name: String, _ value: JSONValue) throws(RegistryError)
        -> JSONValue?
    {
        guard value != .null else { return nil }
        switch name {
        case "compatibilityLevel", "compatibilityPolicy":
            let isLevel = name == "compatibilityLevel"
            let words =
                isLevel ? CompatibilityLevel.allCases.map(\.rawValue) : ["STRICT", "LENIENT"]
            guard let word = value.string?.uppercased(), words.contains(word) else {
                throw RegistryError(
                    42203,
                    "Invalid compatibility \(isLevel ? "level" : "policy") \(value). Valid values "
                        + "are \(words.joined(separator: ", "))")
            }
            return .string(word)
        case "defaultMetadata", "overrideMetadata": return try SchemaMetadata.validated(value, name)
        case "defaultRuleSet", "overrideRuleSet": return try RuleSet.validated(value, name)
        case "alias", "aliasForDeks", "compatibilityGroup":
            guard value.string != nil else { throw .invalidField(name, "a string", value) }
            return value
        default:
            guard let flag = value.boolean ?? value.string.flatMap(Bool.init) else {
                throw .invalidField(name, "true or false", value)
            }
            return .boolean(flag)
        }
    }

    func deleteConfig(of subject: SubjectName?) throws(RegistryError) -> RegistryDecision {
        try checkWritable(name(subject))
        guard let old = configs[subject?.key] else {
            if let subject { throw .subjectNotFound(subject) }
            return RegistryDecision(settings(nil).json)
        }
        return RegistryDecision(
            records(.config(subject?.text), nil), settings(old).json)
    }

    /// Sets the mode (such as READONLY or IMPORT) of a subject, a context, or the whole registry.
    ///
    /// - Parameter force: whether to allow IMPORT even if schemas exist.
    func setMode(
        of subject: SubjectName?, _ request: JSONValue, force: Bool
    ) throws(RegistryError) -> RegistryDecision {
        let given = request["mode"] ?? .null
        if given == .null, request.object != nil {
            let old = modes[subject?.key]
            return RegistryDecision(
                old == nil ? [] : records(.mode(subject?.text), nil), .object(JSONObject()))
        }
        guard let mode = given.string.flatMap({ RegistryMode(rawValue: $0.uppercased()) }) else {
            let modes = RegistryMode.allCases.map(\.rawValue).joined(separator: ", ")
            throw RegistryError(42204, "Invalid mode \(given). Valid values are \(modes)")
        }
        if mode == .forward, subject != SubjectName(context: SubjectName.globalContext, name: "") {
            throw RegistryError(42204, "Forward mode only supported on global level")
        }
        var value = JSONObject()
        if let subject { value["subject"] = .string(subject.text) }
        value["mode"] = .string(mode.rawValue)
        var records: [RegistryRecord] = []
        if mode == .import, self.mode(of: name(subject)) != .import, !force {
            records = try clear(name(subject))
        }
        return RegistryDecision(
            records + self.records(.mode(subject?.text), JSONValue.object(value).bytes),
            .members(["mode": .string(mode.rawValue)]))
    }

    /// Prepares for an import, whose IDs must not collide with existing ones. Throws if a live
    /// schema exists, and permanently deletes the soft-deleted ones.
    private func clear(_ subject: SubjectName) throws(RegistryError) -> [RegistryRecord] {
        let schemas = subjects.keys.sorted().filter(subject.covers).flatMap { subjects[$0] ?? [] }
        if let schema = schemas.first(where: { !$0.isDeleted }) {
            throw .notPermitted(
                "Cannot import since found existing subjects, such as \(schema.subject); delete "
                    + "them, or set the mode with force=true")
        }
        let positions = Set(schemas.map(\.location))
        for location in positions.sorted(by: { $0.subject < $1.subject }) {
            let users = referrers(of: location, includesDeleted: true)
            if let user = users.first(where: { !positions.contains($0.location) }) {
                throw .isReferenced(location, by: user)
            }
        }
        let value = JSONValue.members([
            "subject": subject.text.isEmpty ? nil : .string(subject.text)
        ])
        return schemas.flatMap { records(.schema($0.location), nil) }
            + records(.clearSubject(subject.text.isEmpty ? nil : subject.text), value.bytes)
    }

    /// - Parameter isRecursive: whether to also delete the modes of a context's subjects.
    func deleteMode(
        of subject: SubjectName?, isRecursive: Bool
    ) throws(RegistryError) -> RegistryDecision {
        let old = modes[subject?.key]
        if let subject, old == nil, !isRecursive { throw .subjectNotFound(subject) }
        var records = old == nil ? [] : records(.mode(subject?.text), nil)
        if isRecursive, name(subject).isContext {
            for other in modes.keys.compactMap({ $0?.string }).sortedByBytes()
            where !SubjectName(other).isContext && name(subject).covers(SubjectName(other)) {
                records += self.records(.mode(other), nil)
            }
        }
        let response = old ?? (subject == nil ? .readWrite : nil)
        return RegistryDecision(records, .members(["mode": response.map { .string($0.rawValue) }]))
    }
}
