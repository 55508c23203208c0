import KafkaText

extension TableMetadata {
    /// Creates the first metadata of a table, with fresh IDs.
    ///
    /// - Parameters:
    ///   - location: the table's directory. The caller decides whether to honor the request's.
    ///   - now: milliseconds since 1970.
    /// - Throws: `rejected` if the request is invalid.
    package init(
        creating request: CreateTableRequest, location: String, uuid: String, now: Int64
    ) throws(CatalogError) {
        let schema = request.schema.withFreshIDs()
        let ids = request.schema.newIDs(in: schema)
        var spec = request.spec
        for (index, field) in request.spec.fields.enumerated() {
            spec.fields[index].sourceID = ids[field.sourceID] ?? -1
            spec.fields[index].fieldID = PartitionSpec.firstFieldID + index
        }
        let order = (request.sortOrder?["fields"]?.array ?? []).map { field in
            let source = field["source-id"]?.integer.flatMap { ids[$0] } ?? -1
            return JSONValue.members(["source-id": source.json]).adding(field.object ?? [:])
        }
        let updates: [TableUpdate] = [
            .assignUUID(uuid), .setLocation(location), .addSchema(schema), .addSpec(spec),
            .addSortOrder(["fields": .array(order)]), .setProperties(request.properties),
        ]
        self = try Self.applying(
            TableCommit(requirements: [.create], updates: updates), to: nil, at: nil, now: now)
    }

    /// Returns the metadata after a commit, as a REST catalog computes it. The result equals `base`
    /// if the commit changes nothing.
    ///
    /// - Parameters:
    ///   - base: nil if the table does not exist. A commit with `assert-create` then creates it,
    ///     with an empty location unless the commit sets one.
    ///   - baseLocation: the location of the file that contains `base`, for the metadata log.
    ///   - now: milliseconds since 1970.
    /// - Throws: `notFound`; `conflict` if the commit was prepared for another state of the table;
    ///   `rejected` if an update is invalid.
    package static func applying(
        _ commit: TableCommit, to base: TableMetadata?, at baseLocation: String?, now: Int64
    ) throws(CatalogError) -> TableMetadata {
        guard base != nil || commit.requirements.contains(.create) else {
            throw CatalogError(.notFound, "the table does not exist")
        }
        for requirement in commit.requirements { try requirement.check(base) }
        var change = MetadataChange(table: base ?? TableMetadata(), now: now)
        do {
            for update in commit.updates { try change.apply(update) }
            if let base, change.table == base { return base }
            try change.finish(replacing: base == nil ? nil : baseLocation)
        } catch {
            throw error as? CatalogError ?? CatalogError(.rejected, "\(error)")
        }
        return change.table
    }
}

/// Applies the updates of one commit. Its methods throw `DataError` or `CatalogError`.
private struct MetadataChange {
    private static let versionsProperty = "write.metadata.previous-versions-max"

    var table: TableMetadata
    let now: Int64
    /// The IDs for which -1 stands in later updates.
    private var added: (schema: Int?, spec: Int?, sortOrder: Int?)
    private var addedSnapshots: Set<Int64> = []

    init(table: TableMetadata, now: Int64) {
        self.table = table
        self.now = now
    }

    mutating func apply(_ update: TableUpdate) throws {
        switch update {
        case .assignUUID(let uuid): try assign(uuid: uuid)
        case .upgradeFormatVersion(let version):
            guard version == 2 else { throw TableMetadata.unsupported(version: version) }
        case .setLocation(let location):
            table.location = location.withoutTrailingSlashes
            guard !table.location.isEmpty else { throw DataError("the table's location is empty") }
        case .addSchema(let schema): try add(schema)
        case .setCurrentSchema(let id):
            table.currentSchemaID = try resolve(id, added.schema, "schema", table.schema(id:))
        case .removeSchemas(let ids): table.schemas.removeAll { ids.contains($0.id) }
        case .addSpec(let spec): try add(spec)
        case .setDefaultSpec(let id):
            table.defaultSpecID = try resolve(id, added.spec, "partition spec", table.spec(id:))
        case .removeSpecs(let ids): table.specs.removeAll { ids.contains($0.id) }
        case .addSortOrder(let order): try add(sortOrder: order)
        case .setDefaultSortOrder(let id):
            table.defaultSortOrderID = try resolve(
                id, added.sortOrder, "sort order", table.sortOrder(id:))
        case .addSnapshot(let snapshot): try add(snapshot)
        case .removeSnapshots(let ids):
            let ids = Set(ids)
            table.snapshots.removeAll { ids.contains($0.id) }
            table.statistics.remove(snapshots: ids)
            table.partitionStatistics.remove(snapshots: ids)
        case .setRef(let name, let ref): try set(ref, named: name)
        case .removeRef(let name): table.refs[name] = nil
        case .setProperties(let properties): try set(properties)
        case .removeProperties(let names): for name in names { table.properties[name] = nil }
        case .setStatistics(let file):
            let members = try Members(file, of: "a statistics file")
            _ = try members.required("file-footer-size-in-bytes") as Int64
            _ = try members.required("blob-metadata") as [JSONValue]
            try table.statistics.set(file)
        case .removeStatistics(let id): table.statistics.remove(snapshots: [id])
        case .setPartitionStatistics(let file): try table.partitionStatistics.set(file)
        case .removePartitionStatistics(let id): table.partitionStatistics.remove(snapshots: [id])
        }
    }

    private func resolve<Item>(_ id: Int, _ added: Int?, _ kind: String, _ find: (Int) -> Item?)
        throws -> Int
    {
        guard let id = id == -1 ? added : id else {
            throw DataError("cannot select the last added \(kind): the commit adds none")
        }
        guard find(id) != nil else { throw DataError("the table has no \(kind) with ID \(id)") }
        return id
    }

    private func nextID(after ids: [Int]) throws -> Int {
        let id = (ids.max() ?? -1) + 1
        guard id <= Int32.max else { throw DataError("the next ID, \(id), exceeds 32 bits") }
        return id
    }

    private mutating func assign(uuid: String) throws {
        let bytes = Hex.decode(uuid.utf8.filter { $0 != UInt8(ascii: "-") })
        guard let bytes, bytes.count == 16 else { throw DataError("\"\(uuid)\" is not a UUID") }
        if table.uuid.isEmpty { table.uuid = Hex.uuid(bytes) }
        guard table.uuid.lowercased() == Hex.uuid(bytes) else {
            throw DataError("cannot change the table's UUID from \(table.uuid) to \(uuid)")
        }
    }

    private mutating func add(_ schema: IcebergSchema) throws {
        try schema.validate()
        let same = table.schemas.first {
            $0.fields == schema.fields
                && Set($0.identifierFieldIDs) == Set(schema.identifierFieldIDs)
        }
        var schema = schema
        schema.id = try same?.id ?? nextID(after: table.schemas.map(\.id))
        if same == nil { table.schemas.append(schema) }
        table.lastColumnID = max(table.lastColumnID, schema.highestFieldID)
        added.schema = schema.id
    }

    private func currentSchema() throws -> IcebergSchema {
        guard let schema = table.schema(id: table.currentSchemaID) else {
            throw DataError("the table has no current schema; add and select one first")
        }
        return schema
    }

    private mutating func add(_ spec: PartitionSpec) throws {
        try spec.validate(for: try currentSchema())
        let same = table.specs.first {
            $0.fields.elementsEqual(spec.fields) {
                $0.sourceID == $1.sourceID && $0.transform == $1.transform
                    && $0.name.hasSameBytes(as: $1.name)
            }
        }
        added.spec = same?.id
        guard same == nil else { return }
        let id = try nextID(after: table.specs.map(\.id))
        table.specs.append(PartitionSpec(id: id, fields: spec.fields))
        table.lastPartitionID = spec.fields.map(\.fieldID).reduce(table.lastPartitionID, max)
        added.spec = id
    }

    private mutating func add(sortOrder: JSONValue) throws {
        let fields = try check(sortOrder: sortOrder)
        added.sortOrder = table.sortOrders.first { $0["fields"] == fields }?["order-id"]?.integer
        guard added.sortOrder == nil else { return }
        // ID 0 is reserved for the order without fields.
        let ids = table.sortOrders.compactMap { try? Int(json: $0["order-id"] ?? .null) }
        let id = fields == [] ? 0 : try nextID(after: ids + [0])
        table.sortOrders.append(["order-id": id.json, "fields": fields])
        added.sortOrder = id
    }

    /// Returns the fields of a sort order, or throws if they do not suit the current schema.
    private func check(sortOrder: JSONValue) throws -> JSONValue {
        let fields: [JSONValue] = try Members(sortOrder, of: "a sort order").required("fields")
        guard fields.count <= IcebergLimits.specFields else { throw PartitionSpec.tooLarge }
        for json in fields {
            let field = try Members(json, of: "a sort field")
            try currentSchema().checkSource(
                try field.required("source-id"),
                of: IcebergTransform(try field.required("transform")))
            guard ["asc", "desc"].contains(try field.required("direction") as String),
                ["nulls-first", "nulls-last"].contains(try field.required("null-order") as String)
            else {
                throw DataError("the sort field \(json) has an invalid direction or null order")
            }
        }
        return .array(fields)
    }

    private mutating func add(_ snapshot: IcebergSnapshot) throws {
        guard snapshot.id != -1, table.snapshot(id: snapshot.id) == nil else {
            throw DataError("the snapshot ID \(snapshot.id) is in use or reserved")
        }
        guard snapshot.sequenceNumber > table.lastSequenceNumber || snapshot.parentID == nil else {
            throw CatalogError(
                .conflict,
                "snapshot \(snapshot.id) has sequence number \(snapshot.sequenceNumber), but the "
                    + "table is already at \(table.lastSequenceNumber); reload it and retry")
        }
        table.snapshots.append(snapshot)
        table.lastSequenceNumber = max(table.lastSequenceNumber, snapshot.sequenceNumber)
        addedSnapshots.insert(snapshot.id)
    }

    private mutating func set(_ ref: SnapshotRef, named name: String) throws {
        guard table.snapshot(id: ref.snapshotID) != nil else {
            throw DataError(
                "cannot set \(name) to snapshot \(ref.snapshotID), which does not exist")
        }
        let isMain = name == TableMetadata.mainBranch
        guard !ref.isTag || (!isMain && ref.minSnapshotsToKeep == nil && ref.maxSnapshotAge == nil)
        else { throw DataError("\(name) must be a branch: it is main, or it retains snapshots") }
        guard ref.minSnapshotsToKeep ?? 1 > 0, ref.maxSnapshotAge ?? 1 > 0, ref.maxRefAge ?? 1 > 0
        else { throw DataError("the retention settings of \(name) must be positive") }
        table.refs[name] = ref
    }

    private mutating func set(_ properties: [String: String]) throws {
        var properties = properties
        if let version = properties.removeValue(forKey: "format-version"), version != "2" {
            throw TableMetadata.unsupported(version: version)
        }
        if let count = properties[Self.versionsProperty], Int32(count) == nil {
            throw DataError("\(Self.versionsProperty) must be an integer, not \"\(count)\"")
        }
        table.properties.merge(properties) { $1 }
    }

    /// Validates the result, and updates its logs.
    mutating func finish(replacing file: String?) throws {
        guard !table.uuid.isEmpty else { throw DataError("a new table needs assign-uuid") }
        if table.specs.isEmpty, table.defaultSpecID == 0, file == nil { try add(PartitionSpec()) }
        if table.sortOrders.isEmpty { try add(sortOrder: ["fields": []]) }
        if file == nil, table.sortOrder(id: table.defaultSortOrderID) == nil {
            table.defaultSortOrderID = added.sortOrder ?? 0
        }
        // Java drops such a reference, and so loses a tag that was created during an expiry.
        if let name = table.danglingRef {
            throw CatalogError(
                .conflict, "cannot remove the snapshot of \(name); remove the reference first")
        }
        try table.checkReferences()
        try table.spec.validate(for: table.schema)
        _ = try table.sortOrder(id: table.defaultSortOrderID).map(check(sortOrder:))
        updateSnapshotLog()
        if let file {
            let kept = max(1, table.properties[Self.versionsProperty].flatMap { Int($0) } ?? 100)
            table.metadataLog.append(MetadataLogEntry(file: file, timestamp: table.lastUpdated))
            table.metadataLog = table.metadataLog.suffix(kept)
        }
        // Java cannot load a table whose times decrease by over a minute, so they never decrease.
        table.lastUpdated = max(now, table.lastUpdated, table.snapshotLog.last?.timestamp ?? now)
    }

    private mutating func updateSnapshotLog() {
        let last = table.snapshotLog.last
        // With a gap in the log, a query by time would read a snapshot that was not current then.
        let ids = Set(table.snapshots.map(\.id))
        if let gap = table.snapshotLog.lastIndex(where: { !ids.contains($0.snapshotID) }) {
            table.snapshotLog.removeFirst(gap + 1)
        }
        guard let current = table.currentSnapshot, current.id != last?.snapshotID else { return }
        let time = addedSnapshots.contains(current.id) ? current.timestamp : now
        table.snapshotLog.append(
            SnapshotLogEntry(snapshotID: current.id, timestamp: max(time, last?.timestamp ?? time)))
    }
}

/// Lists of statistics files, with at most one for each snapshot.
extension [JSONValue] {
    fileprivate mutating func remove(snapshots ids: Set<Int64>) {
        removeAll { $0["snapshot-id"]?.int64.map(ids.contains) == true }
    }

    fileprivate mutating func set(_ file: JSONValue) throws(DataError) {
        let members = try Members(file, of: "a statistics file")
        _ = try members.required("statistics-path") as String
        _ = try members.required("file-size-in-bytes") as Int64
        remove(snapshots: [try members.required("snapshot-id")])
        append(file)
    }
}
