import Iceberg
import IcebergOperations
import KafkaText
import Warehouse

/// The Kafka permissions of a request's user. All calls may block.
package protocol CatalogUser: Sendable {
    /// Returns whether the user has ALTER on the cluster.
    func mayAlterCluster() throws -> Bool
    /// Returns the topics on which the user has READ, whether they exist or not.
    func readable(of topics: [String]) throws -> UTF8Set
}

/// One authenticated request to the built-in catalog.
package struct CatalogCall: Sendable {
    private let route: CatalogRoute
    private let query: [String: String]
    private let body: [UInt8]
    private let user: any CatalogUser
    private let catalog: BuiltInCatalog

    package init(
        _ route: CatalogRoute, query: [String: String], body: [UInt8], user: any CatalogUser,
        _ catalog: BuiltInCatalog
    ) {
        self.route = route
        self.query = query
        self.body = body
        self.user = user
        self.catalog = catalog
    }

    private var levels: [String] { route.table.namespace }

    /// Authorizes and performs the request. Blocks.
    ///
    /// - Throws: the errors of `CatalogUser`, which precede any change.
    package func respond() throws -> CatalogResponse {
        do {
            guard try !route.changes || user.mayAlterCluster() else {
                throw CatalogResponse(
                    status: 403, "Changing the catalog requires ALTER on the cluster")
            }
            return try perform()
        } catch let response as CatalogResponse {
            return response
        } catch let error as CatalogError {
            return CatalogResponse(error)
        } catch let error as DataError {
            return CatalogResponse(status: 400, "The request body is not valid: \(error)")
        }
    }

    private func perform() throws -> CatalogResponse {
        switch route.operation {
        case .config:
            let defaults = catalog.storage.settings.s3.forReaders.sorted(by: <).map {
                ($0, JSONValue.string($1))
            }
            return CatalogResponse([
                "defaults": .object(JSONObject(defaults)), "overrides": .object(JSONObject()),
                "endpoints": .strings(CatalogRoute.endpoints),
            ])
        case .token: preconditionFailure("the gateway issues tokens itself")
        case .listNamespaces: return try listNamespaces()
        case .createNamespace: return try createNamespace()
        case .loadNamespace:
            let state = try catalog.log.read()
            try checkVisible(levels, in: state)
            let properties = try user.mayAlterCluster() ? state[namespace: levels]?.properties : nil
            return route.isHead
                ? .done
                : Self.response(.init(levels: levels, properties: properties ?? JSONObject()))
        case .dropNamespace: return try dropNamespace()
        case .setProperties: return try setProperties()
        case .listTables:
            let state = try catalog.log.read()
            let tables = try checkVisible(levels, in: state).map(\.identifier)
                .filter { $0.namespace.count == levels.count }.sorted {
                    UTF8Key($0.name) < UTF8Key($1.name)
                }
            return CatalogResponse(["identifiers": .array(tables.map(\.json))])
        case .createTable:
            let request = try CreateTableRequest(parsing: body)
            try checkExists(levels, in: try catalog.log.read())
            return Self.response(try catalog.create(request, in: levels))
        case .register: return try register()
        case .loadTable, .tableExists, .metrics: return try loadTable()
        case .commit:
            let commit = try TableCommit(parsing: body)
            if commit.requirements.contains(.create) {
                try checkExists(levels, in: try catalog.log.read())
            }
            return Self.response(try catalog.commit(commit, to: route.table))
        case .dropTable: return try dropTable()
        case .rename: return try rename()
        }
    }

    // MARK: Authorization

    private func loadable(_ tables: [CatalogState.Table]) throws -> [CatalogState.Table] {
        let readable = try user.readable(of: Array(UTF8Set(tables.flatMap(\.topics))))
        let mayAlter = try tables.contains(where: \.topics.isEmpty) && user.mayAlterCluster()
        return tables.filter {
            $0.topics.isEmpty ? mayAlter : $0.topics.allSatisfy(readable.contains)
        }
    }

    /// Returns the loadable tables in and below a namespace. Without ALTER on the cluster, a
    /// namespace that has none does not exist.
    @discardableResult
    private func checkVisible(_ levels: [String], in state: CatalogState) throws -> [CatalogState
        .Table]
    {
        try checkExists(levels, in: state)
        let tables = try loadable(state.tables(within: levels))
        guard try !tables.isEmpty || user.mayAlterCluster() else { throw Self.missing(levels) }
        return tables
    }

    private func checkExists(_ levels: [String], in state: CatalogState) throws(CatalogResponse) {
        guard !levels.isEmpty, state.hasNamespace(levels) else { throw Self.missing(levels) }
    }

    private static func missing(_ levels: [String]) -> CatalogResponse {
        CatalogResponse(
            status: 404, type: "NoSuchNamespaceException",
            "namespace \(levels.joined(separator: ".")) does not exist")
    }

    // MARK: Namespaces

    private static func response(_ namespace: CatalogState.Namespace) -> CatalogResponse {
        CatalogResponse([
            "namespace": .strings(namespace.levels), "properties": .object(namespace.properties),
        ])
    }

    private func listNamespaces() throws -> CatalogResponse {
        let state = try catalog.log.read()
        let parent = CatalogRoute.levels(query["parent"] ?? "")
        if !parent.isEmpty { try checkVisible(parent, in: state) }
        let visible =
            try user.mayAlterCluster()
            ? state.namespaces.values.map(\.levels)
            : loadable(state.tables(within: parent)).map(\.identifier.namespace)
        let children = visible.filter { $0.count > parent.count && $0.isWithin(parent) }.map {
            $0[parent.count]
        }
        return CatalogResponse([
            "namespaces": .array(UTF8Set(children).sortedByBytes().map { .strings(parent + [$0]) })
        ])
    }

    private static func properties(_ value: JSONValue?) throws(DataError) -> JSONObject {
        guard let value, value != .null else { return JSONObject() }
        guard let object = value.object, object.members.allSatisfy({ $0.value.string != nil })
        else {
            throw DataError("properties must be an object of strings")
        }
        return object
    }

    private func createNamespace() throws -> CatalogResponse {
        let json = try JSONValue(parsing: body)
        guard let levels = json["namespace"]?.strings else {
            throw DataError("namespace must be an array of strings")
        }
        let namespace = CatalogState.Namespace(
            levels: levels, properties: try Self.properties(json["properties"]))
        try write { state throws(CatalogError) in
            try state.checkMayAdd(named: levels)
            guard state[namespace: levels] == nil else {
                throw CatalogError(
                    .alreadyExists, "namespace \(levels.joined(separator: ".")) already exists")
            }
            try state.checkCase(ofNamespace: levels)
            return [CatalogRecord(namespace)]
        }
        return Self.response(namespace)
    }

    private func dropNamespace() throws -> CatalogResponse {
        try checkExists(levels, in: try catalog.log.read())
        do throws(CatalogError) {
            try write { [levels] state throws(CatalogError) in
                let isParent = state.namespaces.values.contains {
                    $0.levels.count > levels.count && $0.levels.isWithin(levels)
                }
                guard !isParent, state.tables(within: levels).isEmpty else {
                    throw CatalogError(
                        .conflict,
                        "namespace \(levels.joined(separator: ".")) is not empty; drop its contents first"
                    )
                }
                return [CatalogRecord(key: CatalogRecord.key(ofNamespace: levels), value: nil)]
            }
        } catch  where error.kind == .conflict {
            throw CatalogResponse(
                status: 409, type: "NamespaceNotEmptyException", error.description)
        }
        return .done
    }

    private func setProperties() throws -> CatalogResponse {
        let json = try JSONValue(parsing: body)
        let updates = try Self.properties(json["updates"])
        guard let removals = json["removals"].map({ $0 == .null ? [] : $0.strings }) ?? [] else {
            throw DataError("removals must be an array of strings")
        }
        if let key = removals.first(where: { updates[$0] != nil }) {
            throw CatalogResponse(status: 422, "the property \(key) is both updated and removed")
        }
        let before = try catalog.log.read()
        try checkExists(levels, in: before)
        try write { [levels] state throws(CatalogError) in
            guard state.hasNamespace(levels) else {
                throw CatalogError(.notFound, "the namespace was dropped")
            }
            let kept = (state[namespace: levels]?.properties.members ?? []).filter {
                !removals.containsBytes(of: $0.name)
            }
            let properties = JSONObject((kept + updates.members).map { ($0.name, $0.value) })
            return [CatalogRecord(CatalogState.Namespace(levels: levels, properties: properties))]
        }
        let old = before[namespace: levels]?.properties ?? JSONObject()
        return CatalogResponse([
            "updated": .strings(updates.members.map(\.name)),
            "removed": .strings(removals.filter { old[$0] != nil }),
            "missing": .strings(removals.filter { old[$0] == nil }),
        ])
    }

    /// Writes a change. One that is bound to fail does not create the catalog's topic.
    private func write(_ change: @escaping CatalogLog.Change) throws(CatalogError) {
        _ = try change(try catalog.log.read())
        try catalog.log.write(change)
    }

    // MARK: Tables

    private static func response(_ table: LoadedTable) -> CatalogResponse {
        let file = table.metadataLocation.isEmpty ? nil : table.metadataLocation
        return CatalogResponse(
            body: LoadTableResponse(metadata: table.metadata, metadataLocation: file).bytes)
    }

    private func loadTable() throws -> CatalogResponse {
        let state = try catalog.log.read()
        let pointer = try state.pointer(of: route.table)
        guard try !loadable([pointer]).isEmpty else {
            let permission = pointer.topics.isEmpty ? "ALTER on the cluster" : "READ on its topic"
            throw CatalogResponse(
                status: 403, "Loading table \(route.table) requires \(permission)")
        }
        guard route.operation == .loadTable else { return .done }
        let isBrief = try choice("snapshots", of: ["all", "refs"]) == "refs"
        let table = try catalog.load(pointer, in: state)
        let metadata = isBrief ? table.metadata.withReferencedSnapshotsOnly : table.metadata
        return CatalogResponse(
            body: LoadTableResponse(metadata: metadata, metadataLocation: table.metadataLocation)
                .bytes)
    }

    /// Returns a query parameter in lowercase, or nil if it is absent.
    private func choice(_ name: String, of values: [String]) throws(CatalogResponse) -> String? {
        guard let text = query[name] else { return nil }
        guard values.contains(text.lowercased()) else {
            throw CatalogResponse(
                status: 400, "\(name) must be \(values.joined(separator: " or ")), not \(text)")
        }
        return text.lowercased()
    }

    private func register() throws -> CatalogResponse {
        let json = try JSONValue(parsing: body)
        guard let name = json["name"]?.string, let file = json["metadata-location"]?.string else {
            throw DataError("it needs the strings name and metadata-location")
        }
        guard let overwrites = json["overwrite"].map({ $0 == .null ? false : $0.boolean }) ?? false
        else { throw DataError("overwrite must be true or false") }
        try checkExists(levels, in: try catalog.log.read())
        let table = TableIdentifier(namespace: levels, name: name)
        return Self.response(try catalog.register(file, as: table, overwrites: overwrites))
    }

    private func dropTable() throws -> CatalogResponse {
        if try choice("purgeRequested", of: ["true", "false"]) == "true" {
            return try purgeTable()
        }
        try write { [table = route.table] state throws(CatalogError) in
            _ = try state.pointer(of: table)
            return [CatalogRecord(key: CatalogRecord.key(of: table), value: nil)]
        }
        return .done
    }

    private func purgeTable() throws(CatalogError) -> CatalogResponse {
        let before = try catalog.log.read()
        let pointer = try before.pointer(of: route.table)
        let purge = try TablePurge(pointer, in: before, of: catalog)
        try write { [table = route.table] state throws(CatalogError) in
            guard try state.pointer(of: table).uuid == pointer.uuid else {
                throw CatalogError(.unavailable, "table \(table) was replaced; check it and retry")
            }
            return [CatalogRecord(key: CatalogRecord.key(of: table), value: nil)]
        }
        do { try purge.run() } catch {
            throw CatalogError(
                .unknownOutcome,
                "table \(route.table) was dropped, but files remain in \(pointer.location): \(error)"
            )
        }
        return .done
    }

    private func rename() throws -> CatalogResponse {
        let json = try JSONValue(parsing: body)
        let source = try TableIdentifier(json: json["source"] ?? .null)
        let target = try TableIdentifier(json: json["destination"] ?? .null)
        try checkExists(target.namespace, in: try catalog.log.read())
        try write { state throws(CatalogError) in
            var pointer = try state.pointer(of: source)
            try state.checkIsFree(target)
            pointer.identifier = target
            try state.checkCase(of: pointer, formerly: source)
            let removal = CatalogRecord(key: CatalogRecord.key(of: source), value: nil)
            return state.creation(ofNamespace: target.namespace) + [
                CatalogRecord(pointer), removal,
            ]
        }
        return .done
    }
}
