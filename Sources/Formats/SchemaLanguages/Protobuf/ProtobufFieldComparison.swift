import KafkaText

/// Compares oneofs and the fields that only one of two messages has. Only one field of a oneof can
/// be set, so fields that could previously be set together must not move into the same oneof.
struct ProtobufFieldComparison {
    let old: ProtobufMessage
    let new: ProtobufMessage
    let roles: SchemaRoles
    /// The defaults of the files that define the two messages.
    let features: (old: ProtobufFeatures, new: ProtobufFeatures)
    /// The fields of the new message, by number.
    let newFields: [Int: ProtobufField]
    private let oldNumbers: Set<Int>
    /// The old oneofs whose name, or one of whose fields, is still in the new message.
    private let keptOneofs: UTF8Set
    private let budget: SchemaBudget
    /// The name of the enclosing oneof in the writer's message, by field number.
    private let oldOneofs: [Int: String]
    private let newOneofs: [Int: String]

    init(
        _ old: ProtobufMessage, _ new: ProtobufMessage,
        _ features: (old: ProtobufFeatures, new: ProtobufFeatures), _ roles: SchemaRoles,
        _ budget: SchemaBudget
    ) {
        self.features = features
        let newFields = Dictionary(new.allFields.map { ($0.number, $0) }) { first, _ in first }
        self.newFields = newFields
        oldNumbers = Set(old.allFields.map(\.number))
        let kept = old.oneofs.filter { $0.fields.contains { newFields[$0.number] != nil } }
        keptOneofs = UTF8Set((new.oneofs + kept).map(\.name))
        self.budget = budget
        self.old = old
        self.new = new
        self.roles = roles
        oldOneofs = Self.oneofs(old)
        newOneofs = Self.oneofs(new)
    }

    private static func oneofs(_ message: ProtobufMessage) -> [Int: String] {
        Dictionary(
            message.oneofs.flatMap { oneof in oneof.fields.map { ($0.number, oneof.name) } }
        ) { first, _ in first }
    }

    private func incompatibility(_ rule: String, _ location: String, _ reason: String)
        throws(DataError)
        -> [SchemaDifference]
    {
        [try budget.difference(rule, "#/\(location)", reason)]
    }

    /// Reports fields that were moved into a oneof with other fields.
    func memberships(at location: String) throws(DataError) -> [SchemaDifference] {
        var found: [SchemaDifference] = []
        for oneof in new.oneofs {
            var groups = UTF8Set()
            var moved: [String] = []
            for field in oneof.fields {
                if let before = oldOneofs[field.number] {
                    try budget.spend(on: before)
                    groups.insert("oneof \(before)")
                } else if oldNumbers.contains(field.number) {
                    groups.insert("\(field.number)")
                    moved.append(field.name)
                }
            }
            guard groups.count > 1 else { continue }
            found += try incompatibility(
                moved.count > 1
                    ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF",
                "\(location)/\(oneof.name)",
                "oneof \(oneof.name) of \(new.name) in the \(roles.reader) schema has fields that "
                    + "the \(roles.writer) schema allows to be set together: "
                    + oneof.fields.map(\.name).joined(separator: ", "))
        }
        return found
    }

    /// Checks an old field that the new message lacks.
    func removed(_ field: ProtobufField, at location: String) throws(DataError)
        -> [SchemaDifference]
    {
        if let oneof = oldOneofs[field.number] {
            // Removing a oneof with all its fields is compatible.
            try budget.spend(on: oneof)
            guard keptOneofs.contains(oneof) else { return [] }
            return try incompatibility(
                "ONEOF_FIELD_REMOVED", location,
                "field \(field.name) = \(field.number) of oneof \(oneof) of \(old.name) is not in "
                    + "the \(roles.reader) schema")
        }
        guard features.old.resolved(for: field).presence == .required else { return [] }
        return try incompatibility(
            "REQUIRED_FIELD_REMOVED", location,
            "required field \(field.name) = \(field.number) of \(old.name) is not in the "
                + "\(roles.reader) schema")
    }

    /// Checks the fields that only the new message has.
    func added(at location: String) throws(DataError) -> [SchemaDifference] {
        var found: [SchemaDifference] = []
        for field in new.allFields
        where !oldNumbers.contains(field.number)
            && features.new.resolved(for: field).presence == .required
        {
            found += try incompatibility(
                "REQUIRED_FIELD_ADDED", "\(location)/\(field.number)",
                "field \(field.name) = \(field.number) of \(new.name) is required, but is not in "
                    + "the \(roles.writer) schema")
        }
        return found
    }
}
