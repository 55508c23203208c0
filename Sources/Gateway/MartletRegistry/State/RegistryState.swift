import KafkaText
import SchemaLanguages

/// The registry's state. It changes only by replaying the topic (decide, append, replay).
package struct RegistryState: Sendable {
    /// The versions of each subject, in ascending order.
    private(set) var subjects: [SubjectName: [RegisteredSchema]] = [:]
    /// The subjects and versions under which each ID is registered.
    private(set) var places: [ContextID: [SubjectVersion]] = [:]
    private var ids: [ContentKey: Int] = [:]
    private var guids: [String: [ContextID]] = [:]
    /// For each schema version, the versions that may reference it. Unicode-equivalent subjects
    /// share an entry, so `referenced(by:in:)` must confirm each candidate.
    private var referrers: [MergedVersion: Set<SubjectVersion>] = [:]
    /// The registered versions, grouped by Unicode-equivalent subject name. It resolves references
    /// that earlier releases stored with a differently normalized name.
    private var mergedVersions: [MergedVersion: [SubjectVersion]] = [:]
    private var highestIDs: UTF8Dictionary<Int> = [:]
    /// The contexts, excluding the default one.
    private(set) var contexts = UTF8Set()
    /// The settings by subject or context; nil for the global ones.
    private(set) var configs: [UTF8Key?: JSONObject] = [:]
    private(set) var modes: [UTF8Key?: RegistryMode] = [:]
    /// Alternative serializations of keys, written by other versions. Compaction would keep their
    /// records, so they need tombstones when the key is written again.
    private var otherKeys: [RecordKey: Set<[UInt8]>] = [:]

    /// A schema ID, which is scoped to a context.
    struct ContextID: Hashable {
        let context: String
        let id: Int

        static func == (a: ContextID, b: ContextID) -> Bool {
            a.id == b.id && a.context.hasSameBytes(as: b.context)
        }

        func hash(into hasher: inout Hasher) {
            hasher.combine(UTF8Key(context))
            hasher.combine(id)
        }
    }

    /// A subject and version, compared as earlier releases did: Unicode-equivalent subject names
    /// are equal.
    private struct MergedVersion: Hashable {
        let subject: String
        let version: Int

        init(_ location: SubjectVersion) {
            subject = location.subject.text
            version = location.version
        }
    }

    private struct ContentKey: Hashable {
        let context: UTF8Key
        let content: SchemaContent
    }

    /// The level of subjects for which none is configured (`schema.compatibility.level`).
    let defaultLevel: CompatibilityLevel

    package init(defaultLevel: CompatibilityLevel = .backward) { self.defaultLevel = defaultLevel }

    // MARK: Replay

    /// Applies a record from the topic.
    ///
    /// - Throws: `DataError` for a malformed record, which changes no schema or setting.
    package mutating func replay(_ record: RegistryRecord) throws(DataError) {
        let key = try RecordKey(record.key)
        let json = try record.value.map { value throws(DataError) in
            try JSONValue(parsing: value)
        }
        if record.key != key.bytes {
            if json == nil {
                otherKeys[key]?.remove(record.key)
            } else {
                otherKeys[key, default: []].insert(record.key)
            }
        }
        switch key {
        case .schema(let location):
            guard let json else { return remove(location) }
            var schema = try RegisteredSchema(location, json)
            schema.timestamp = record.timestamp
            try add(schema)
        case .config(let subject):
            configs[subject.map { UTF8Key($0) }] = json?.object.map(Self.config)
        case .mode(let subject):
            modes[subject.map { UTF8Key($0) }] = json?["mode"]?.string.flatMap(RegistryMode.init)
        case .deleteSubject(let subject):
            guard let last = json?["version"]?.integer else { return }
            let subject = SubjectName(subject)
            for index in (subjects[subject] ?? []).indices
            where subjects[subject]?[index].version ?? .max <= last {
                subjects[subject]?[index].isDeleted = true
            }
        case .clearSubject(let subject):
            guard json != nil else { return }
            let cleared = SubjectName(subject ?? "")
            for schema in subjects.values.joined()
            where schema.isDeleted && cleared.covers(schema.subject) { remove(schema.location) }
        case .context(let context):
            if json == nil { contexts.remove(context) } else { contexts.insert(context) }
        case .noop, .unknown: break
        }
    }

    /// Returns the settings without the record's bookkeeping fields.
    private static func config(_ value: JSONObject) -> JSONObject {
        var settings = value
        for name in ["subject", "offset", "ts"] { settings[name] = nil }
        return settings
    }

    private mutating func add(_ schema: RegisteredSchema) throws(DataError) {
        let id = ContextID(context: schema.subject.context, id: schema.id)
        // Compare as `String`, not bytes: earlier releases gave Unicode-equivalent schemas one ID.
        if let other = self.schema(id), other.content.text != schema.content.text {
            throw DataError(
                "\(schema.subject) version \(schema.version) has schema ID \(schema.id), which "
                    + "already belongs to \(other.subject) version \(other.version)")
        }
        remove(schema.location)
        var versions = subjects[schema.subject] ?? []
        let index = versions.firstIndex { $0.version > schema.version } ?? versions.endIndex
        versions.insert(schema, at: index)
        subjects[schema.subject] = versions
        mergedVersions[MergedVersion(schema.location), default: []].append(schema.location)
        // Earlier releases wrote one record for all Unicode-equivalent spellings of a context.
        if !contexts.contains(id.context), contexts.contains(where: { $0 == id.context }) {
            contexts.insert(id.context)
        }
        if places[id] == nil { guids[schema.guid, default: []].append(id) }
        places[id, default: []].append(schema.location)
        ids[ContentKey(context: UTF8Key(id.context), content: schema.content)] = schema.id
        highestIDs[id.context] = max(highestIDs[id.context] ?? 0, schema.id)
        for reference in schema.content.references {
            referrers[MergedVersion(Self.location(of: reference, in: schema.subject)), default: []]
                .insert(schema.location)
        }
    }

    private mutating func remove(_ location: SubjectVersion) {
        guard
            let index = subjects[location.subject]?.firstIndex(where: {
                $0.version == location.version
            }),
            let schema = subjects[location.subject]?.remove(at: index)
        else { return }
        if subjects[location.subject]?.isEmpty == true { subjects[location.subject] = nil }
        let id = ContextID(context: location.subject.context, id: schema.id)
        places[id]?.removeAll { $0 == location }
        mergedVersions[MergedVersion(location)]?.removeAll { $0 == location }
        if mergedVersions[MergedVersion(location)]?.isEmpty == true {
            mergedVersions[MergedVersion(location)] = nil
        }
        if !has(schema.content, as: id) {
            ids[ContentKey(context: UTF8Key(id.context), content: schema.content)] = nil
        }
        if places[id]?.isEmpty == true {
            places[id] = nil
            let guid = schema.guid
            guids[guid]?.removeAll { $0 == id }
            if guids[guid]?.isEmpty == true { guids[guid] = nil }
        }
        for reference in schema.content.references {
            referrers[MergedVersion(Self.location(of: reference, in: location.subject))]?.remove(
                location)
        }
    }

    // MARK: Lookups

    static func location(of reference: SchemaReference, in subject: SubjectName) -> SubjectVersion {
        SubjectVersion(subject: subject.reference(reference.subject), version: reference.version)
    }

    func schema(_ location: SubjectVersion) -> RegisteredSchema? {
        subjects[location.subject]?.first { $0.version == location.version }
    }

    /// Returns the schema that a reference of a stored schema leads to. Without an exact match,
    /// that is a Unicode-equivalent subject, which earlier releases accepted.
    func referenced(by reference: SchemaReference, in subject: SubjectName) -> RegisteredSchema? {
        let location = Self.location(of: reference, in: subject)
        return schema(location) ?? mergedVersions[MergedVersion(location)]?.first.flatMap(schema)
    }

    /// Returns whether a version with this id has exactly this content.
    func has(_ content: SchemaContent, as id: ContextID) -> Bool {
        places[id]?.contains { schema($0)?.content == content } ?? false
    }

    /// Returns any version with this ID; they all have the same schema.
    func schema(_ id: ContextID) -> RegisteredSchema? { places[id]?.first.flatMap(schema) }

    /// Returns a subject's versions that are not deleted, in ascending order.
    func live(_ subject: SubjectName) -> [RegisteredSchema] {
        (subjects[subject] ?? []).filter { !$0.isDeleted }
    }

    /// The id that a schema has in a context.
    func id(of content: SchemaContent, in context: String) -> Int? {
        ids[ContentKey(context: UTF8Key(context), content: content)]
    }

    func ids(guid: String) -> [ContextID] { guids[guid] ?? [] }

    func highestID(in context: String) -> Int { highestIDs[context] ?? 0 }

    /// Returns the schemas that reference a version.
    ///
    /// - Parameter includesDeleted: whether to include soft-deleted schemas.
    func referrers(of location: SubjectVersion, includesDeleted: Bool) -> [RegisteredSchema] {
        (referrers[MergedVersion(location)] ?? []).compactMap(schema)
            .filter { user in
                user.content.references.contains {
                    referenced(by: $0, in: user.subject)?.location == location
                }
            }
            .filter { includesDeleted || !$0.isDeleted }
            .sorted { ($0.id, $0.subject, $0.version) < ($1.id, $1.subject, $1.version) }
    }

    /// Returns the records that set a key's value, with tombstones for its alternative
    /// serializations.
    func records(_ key: RecordKey, _ value: [UInt8]?) -> [RegistryRecord] {
        let others = (otherKeys[key] ?? []).sorted { $0.lexicographicallyPrecedes($1) }
        return others.map { RegistryRecord(key: $0, value: nil) }
            + [RegistryRecord(key: key.bytes, value: value)]
    }
}
