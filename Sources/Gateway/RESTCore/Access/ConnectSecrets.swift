import KafkaText

/// Hides the secrets of Kafka Connect in what a read-only gateway serves.
///
/// Records are recognized by their format, because Connect's topics can have any name, and links
/// can copy them. Only a plugin knows which of its keys are passwords, so every value is hidden
/// unless Connect itself defines the key.
package enum ConnectSecrets {
    /// The keys of a connector's or a task's config whose values are shown.
    private static let shownKeys: Set = [
        "name", "connector.class", "task.class", "tasks.max", "topics", "topics.regex",
        "key.converter", "value.converter", "header.converter", "transforms", "predicates",
        "errors.tolerance", "errors.deadletterqueue.topic.name",
    ]
    private static let placeholder = JSONValue.string(URLPasswords.placeholder)

    /// The start of the key of each kind of record with a secret, and the member that has it.
    private static let secretMembers = [
        ("connector-", "properties"), ("task-", "properties"), ("session-key", "key"),
        ("status-connector-", "trace"), ("status-task-", "trace"),
    ].map { (keyPrefix: Array($0.utf8), member: $1) }

    /// The members of those records. One with others belongs to an application.
    private static let knownMembers: Set = [
        "properties", "key", "algorithm", "creation-timestamp", "state", "trace", "worker_id",
        "generation", "version",
    ]

    /// Returns the value of a record of Connect's config or status topic without its secrets, or
    /// nil for any other record. `value` is evaluated only for a key of Connect's form.
    package static func hiddenValue(
        key: [UInt8]?, value: @autoclosure () -> [UInt8]?
    ) -> [UInt8]? {
        guard let key,
            let member = secretMembers.first(where: { key.starts(with: $0.keyPrefix) })?.member,
            let value = value()
        else { return nil }
        guard let json = try? JSONValue(parsing: value) else {
            // A worker's parser may accept more than ours.
            return value.starts(with: "{\"\(member)\"".utf8) ? placeholder.bytes : nil
        }
        // Before Kafka 3.0, a worker could write its records with schemas.
        let payload = json["schema"] == nil ? json : json["payload"]
        guard var fields = payload?.object, let secret = fields[member], secret != .null,
            fields.members.allSatisfy({ knownMembers.contains($0.name) })
        else { return nil }
        fields[member] = hidden(config: secret)
        return JSONValue.object(fields).bytes
    }

    /// Returns a config with only the values that cannot be secret.
    package static func hidden(config: JSONValue) -> JSONValue {
        guard let members = config.object?.members else { return placeholder }
        return .object(
            JSONObject(
                members.map { ($0.name, shownKeys.contains($0.name) ? $0.value : placeholder) }))
    }
}
