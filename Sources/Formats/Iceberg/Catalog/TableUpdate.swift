import KafkaText

/// A condition on a table, without which a commit fails as a conflict.
package enum TableRequirement: Equatable, Sendable {
    /// The table does not exist.
    case create
    case uuid(String)
    /// A branch or tag is at this snapshot or, for nil, does not exist.
    case ref(String, snapshotID: Int64?)
    case lastColumnID(Int)
    case currentSchemaID(Int)
    case lastPartitionID(Int)
    case defaultSpecID(Int)
    case defaultSortOrderID(Int)

    /// Throws `conflict` unless the condition holds. The table is nil if it does not exist.
    func check(_ table: TableMetadata?) throws(CatalogError) {
        func expect<Value: Equatable>(_ wanted: Value?, _ found: Value?, _ subject: String)
            throws(CatalogError)
        {
            guard wanted != found else { return }
            let texts = [found, wanted].map { $0.map { "\($0)" } ?? "absent" }
            throw CatalogError(
                .conflict, "requirement failed: \(subject) is \(texts[0]), expected \(texts[1])")
        }
        switch self {
        case .create:
            guard table != nil else { return }
            throw CatalogError(.conflict, "requirement failed: the table already exists")
        case .uuid(let uuid): try expect(uuid.lowercased(), table?.uuid.lowercased(), "the UUID")
        case .ref(let name, let id):
            try expect(id, table?.refs[name]?.snapshotID, "the snapshot of \(name)")
        case .lastColumnID(let id): try expect(id, table?.lastColumnID, "the last field ID")
        case .currentSchemaID(let id): try expect(id, table?.currentSchemaID, "the schema ID")
        case .lastPartitionID(let id):
            try expect(id, table?.lastPartitionID, "the last partition field ID")
        case .defaultSpecID(let id): try expect(id, table?.defaultSpecID, "the partition spec ID")
        case .defaultSortOrderID(let id):
            try expect(id, table?.defaultSortOrderID, "the sort order ID")
        }
    }
}

extension TableRequirement: MemberValue {
    init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "a requirement")
        switch try members.required("type") as String {
        case "assert-create": self = .create
        case "assert-table-uuid": self = .uuid(try members.required("uuid"))
        case "assert-ref-snapshot-id":
            self = .ref(
                try members.required("ref"), snapshotID: try members.optional("snapshot-id"))
        case "assert-last-assigned-field-id":
            self = .lastColumnID(try members.required("last-assigned-field-id"))
        case "assert-current-schema-id":
            self = .currentSchemaID(try members.required("current-schema-id"))
        case "assert-last-assigned-partition-id":
            self = .lastPartitionID(try members.required("last-assigned-partition-id"))
        case "assert-default-spec-id":
            self = .defaultSpecID(try members.required("default-spec-id"))
        case "assert-default-sort-order-id":
            self = .defaultSortOrderID(try members.required("default-sort-order-id"))
        case let type: throw DataError("the requirement \"\(type)\" is not supported")
        }
    }

    var json: JSONValue {
        func number(_ name: String, _ id: Int) -> JSONValue {
            ["type": "assert-\(name)", name: id.json]
        }
        return switch self {
        case .create: ["type": "assert-create"]
        case .uuid(let uuid): ["type": "assert-table-uuid", "uuid": uuid.json]
        case .ref(let name, let id):
            ["type": "assert-ref-snapshot-id", "ref": name.json, "snapshot-id": id?.json ?? .null]
        case .lastColumnID(let id): number("last-assigned-field-id", id)
        case .currentSchemaID(let id): number("current-schema-id", id)
        case .lastPartitionID(let id): number("last-assigned-partition-id", id)
        case .defaultSpecID(let id): number("default-spec-id", id)
        case .defaultSortOrderID(let id): number("default-sort-order-id", id)
        }
    }
}

/// A change of table metadata, as the REST catalog API defines it.
///
/// The catalog selects the ID of an added schema, spec or sort order, and keeps its field IDs. In
/// a later update of the same commit, the ID -1 stands for the last one added.
package enum TableUpdate: Equatable, Sendable {
    case assignUUID(String)
    case upgradeFormatVersion(Int)
    case setLocation(String)
    case addSchema(IcebergSchema)
    case setCurrentSchema(Int)
    case removeSchemas([Int])
    case addSpec(PartitionSpec)
    case setDefaultSpec(Int)
    case removeSpecs([Int])
    case addSortOrder(JSONValue)
    case setDefaultSortOrder(Int)
    case addSnapshot(IcebergSnapshot)
    case removeSnapshots([Int64])
    /// Creates or replaces a branch or tag, including its retention settings.
    case setRef(String, SnapshotRef)
    case removeRef(String)
    case setProperties([String: String])
    case removeProperties([String])
    case setStatistics(JSONValue)
    case removeStatistics(Int64)
    case setPartitionStatistics(JSONValue)
    case removePartitionStatistics(Int64)
}

extension TableUpdate: MemberValue {
    init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "an update")
        func value<Value: MemberValue>(_ name: String) throws(DataError) -> Value {
            try members.required(name)
        }
        switch try value("action") as String {
        case "assign-uuid": self = .assignUUID(try value("uuid"))
        case "upgrade-format-version": self = .upgradeFormatVersion(try value("format-version"))
        case "set-location": self = .setLocation(try value("location"))
        case "add-schema": self = .addSchema(try value("schema"))
        case "set-current-schema": self = .setCurrentSchema(try value("schema-id"))
        case "remove-schemas": self = .removeSchemas(try value("schema-ids"))
        case "add-spec": self = .addSpec(try value("spec"))
        case "set-default-spec": self = .setDefaultSpec(try value("spec-id"))
        case "remove-partition-specs": self = .removeSpecs(try value("spec-ids"))
        case "add-sort-order": self = .addSortOrder(try value("sort-order"))
        case "set-default-sort-order": self = .setDefaultSortOrder(try value("sort-order-id"))
        case "add-snapshot": self = .addSnapshot(try value("snapshot"))
        case "remove-snapshots": self = .removeSnapshots(try value("snapshot-ids"))
        case "set-snapshot-ref": self = .setRef(try value("ref-name"), try SnapshotRef(json: json))
        case "remove-snapshot-ref": self = .removeRef(try value("ref-name"))
        case "set-properties": self = .setProperties(try value("updates"))
        case "remove-properties": self = .removeProperties(try value("removals"))
        case "set-statistics": self = .setStatistics(try value("statistics"))
        case "remove-statistics": self = .removeStatistics(try value("snapshot-id"))
        case "set-partition-statistics":
            self = .setPartitionStatistics(try value("partition-statistics"))
        case "remove-partition-statistics":
            self = .removePartitionStatistics(try value("snapshot-id"))
        case let action:
            throw DataError("\"\(action)\" is not an update of Iceberg format version 2")
        }
    }

    var json: JSONValue {
        func update(_ action: String, _ name: String, _ value: some MemberValue) -> JSONValue {
            ["action": action.json, name: value.json]
        }
        return switch self {
        case .assignUUID(let uuid): update("assign-uuid", "uuid", uuid)
        case .upgradeFormatVersion(let version):
            update("upgrade-format-version", "format-version", version)
        case .setLocation(let location): update("set-location", "location", location)
        case .addSchema(let schema): update("add-schema", "schema", schema)
        case .setCurrentSchema(let id): update("set-current-schema", "schema-id", id)
        case .removeSchemas(let ids): update("remove-schemas", "schema-ids", ids)
        case .addSpec(let spec): update("add-spec", "spec", spec)
        case .setDefaultSpec(let id): update("set-default-spec", "spec-id", id)
        case .removeSpecs(let ids): update("remove-partition-specs", "spec-ids", ids)
        case .addSortOrder(let order): update("add-sort-order", "sort-order", order)
        case .setDefaultSortOrder(let id): update("set-default-sort-order", "sort-order-id", id)
        case .addSnapshot(let snapshot): update("add-snapshot", "snapshot", snapshot)
        case .removeSnapshots(let ids): update("remove-snapshots", "snapshot-ids", ids)
        case .setRef(let name, let ref):
            update("set-snapshot-ref", "ref-name", name).adding(ref.json.object ?? [:])
        case .removeRef(let name): update("remove-snapshot-ref", "ref-name", name)
        case .setProperties(let properties): update("set-properties", "updates", properties)
        case .removeProperties(let names): update("remove-properties", "removals", names)
        case .setStatistics(let file): update("set-statistics", "statistics", file)
        case .removeStatistics(let id): update("remove-statistics", "snapshot-id", id)
        case .setPartitionStatistics(let file):
            update("set-partition-statistics", "partition-statistics", file)
        case .removePartitionStatistics(let id):
            update("remove-partition-statistics", "snapshot-id", id)
        }
    }
}
