import Foundation
import Iceberg
import KafkaText
import MartletHTTPClient
import Synchronization

/// A catalog that another server provides through Iceberg's REST API. All calls block.
///
/// A commit is never sent twice: after a timeout or a 5xx, the caller gets `unknownOutcome`.
package final class ExternalCatalog: IcebergCatalog, Sendable {
    /// The result of `/v1/config`.
    private struct Service {
        /// The URL up to `/namespaces`.
        let base: String
        let separator: String
        let properties: [String: String]

        var headers: [String: String] {
            Dictionary(
                properties.compactMap { key, value in
                    key.droppingBytePrefix("header.").map { ($0.lowercased(), value) }
                }
            ) { $1 }
        }
    }

    /// The storage settings and the token that the catalog has sent with a table.
    private struct Grant {
        let config: [String: String]
        let credentials: [StorageCredential]
        let receivedMs: Int64

        /// Returns the settings for a location: the credential with the longest prefix applies.
        func config(for location: String) -> [String: String] {
            let best = credentials.filter { location.hasPrefix($0.prefix) }
                .max { $0.prefix.count < $1.prefix.count }
            return config.merging(best?.config ?? [:]) { $1 }
        }

        /// Returns whether credentials have passed half of their lifetime, or 5 minutes if the
        /// catalog does not state it.
        func isStale(_ config: [String: String]) -> Bool {
            guard config["s3.access-key-id"] != nil else { return false }
            let end = config["s3.session-token-expires-at-ms"].flatMap { Int64($0) }
            let lifetime = end.map { max($0, receivedMs) - receivedMs } ?? 600_000
            return ExternalCatalog.now - receivedMs >= max(lifetime / 2, 1000)
        }
    }

    private let settings: RESTSettings
    private let storage: TableStorage
    private let session: RESTSession
    private let knownService = Mutex<Service?>(nil)
    private let grants = Mutex<[TableIdentifier: Grant]>([:])

    private static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1000) }

    /// Creates the catalog without sending a request.
    package init(_ settings: RESTSettings, _ storage: TableStorage) {
        self.settings = settings
        self.storage = storage
        session = RESTSession(settings, warn: storage.warn)
    }

    package var isBuiltIn: Bool { false }

    package func load(_ table: TableIdentifier) throws(CatalogError) -> LoadedTable {
        let response = try fetch(table)
        if FileLocation(response.metadata.location)?.bucket != nil {
            let grant = grants.withLock { $0[table] }
            try checkSupported(grant?.config(for: response.metadata.location) ?? [:])
        }
        return try loaded(table, response, failing: .rejected)
    }

    package func create(_ request: CreateTableRequest, in namespace: [String])
        throws(CatalogError) -> LoadedTable
    {
        let table = TableIdentifier(namespace: namespace, name: request.name)
        var request = request
        var hasNamespace = false
        while true {
            do throws(CatalogError) {
                let body = try send(namespace, "/tables", request.bytes)
                return try loaded(
                    table, try remember(table, body, .unknownOutcome), failing: .unknownOutcome)
            } catch {
                if error.kind == .notFound, !hasNamespace {
                    try create(namespace)
                    hasNamespace = true
                } else if error.kind == .rejected, request.location == nil,
                    error.description.lowercased().contains("location")
                {
                    // Some catalogs, such as AWS Glue, do not choose a location themselves.
                    var generator = SystemRandomNumberGenerator()
                    request.location = storage.settings.location(
                        of: table, uuid: TableMetadata.uuidText(using: &generator))
                } else {
                    throw error.kind == .conflict
                        ? CatalogError(.alreadyExists, error.description) : error
                }
            }
        }
    }

    package func commit(_ commit: TableCommit, to table: TableIdentifier) throws(CatalogError)
        -> LoadedTable
    {
        var commit = commit
        commit.identifier = table
        let body: [UInt8]
        do {
            body = try send(table.namespace, Self.path(of: table), commit.bytes, tokenOf: table)
        } catch {
            throw error.kind == .alreadyExists ? CatalogError(.conflict, error.description) : error
        }
        return try loaded(table, try parse(table, body, .unknownOutcome), failing: .unknownOutcome)
    }

    // MARK: Requests

    private func service() throws(CatalogError) -> Service {
        if let known = knownService.withLock({ $0 }) { return known }
        let query = settings.properties["warehouse"].map { [(name: "warehouse", value: $0)] } ?? []
        let body: [UInt8]
        do { body = try session.send(settings.uri + "/v1/config", query: query) } catch {
            guard error.kind != .unavailable, error.kind != .rejected else { throw error }
            throw CatalogError(.rejected, "\(error); check martlet.table.catalog.uri and warehouse")
        }
        guard let json = try? JSONValue(parsing: body), json.object != nil else {
            throw CatalogError(
                .rejected,
                "\(settings.uri)/v1/config did not return a JSON object; check martlet.table.catalog.uri"
            )
        }
        func texts(_ name: String) -> [String: String] {
            let members = json[name]?.object?.members ?? []
            return Dictionary(
                members.compactMap { member in member.value.string.map { (member.name, $0) } }
            ) { $1 }
        }
        let properties = texts("defaults").merging(settings.properties) { $1 }.merging(
            texts("overrides")
        ) { $1 }
        guard let uri = try? RESTSettings.url("uri", properties["uri"] ?? ""),
            HTTPEndpoint(uri)?.isEncrypted == true
                || HTTPEndpoint(settings.uri)?.isEncrypted == false
        else {
            throw CatalogError(
                .rejected, "\(settings.uri) overrides its uri with one that is invalid or lacks TLS"
            )
        }
        // Catalogs send the prefix and the separator as they appear in a URL.
        let kept = PercentEncoding.pathCharacters + "%"
        let prefix = (properties["prefix"] ?? "").split(separator: "/")
            .map { "/" + PercentEncoding.encode($0, keeping: kept) }.joined()
        let service = Service(
            base: "\(uri)/v1\(prefix)/namespaces",
            separator: PercentEncoding.encode(
                properties["namespace-separator"] ?? "%1F", keeping: "%"),
            properties: properties)
        knownService.withLock { $0 = service }
        return service
    }

    private static func path(of table: TableIdentifier) -> String {
        "/tables/" + PercentEncoding.encode(table.name)
    }

    /// - Parameter table: the table whose own token, if it has one, authenticates the request. A
    ///   load never uses it, because a load is how the token is obtained and renewed.
    private func send(
        _ namespace: [String], _ path: String, _ body: [UInt8]? = nil,
        tokenOf table: TableIdentifier? = nil
    ) throws(CatalogError) -> [UInt8] {
        let service = try service()
        var headers = service.headers
        let delegation = "x-iceberg-access-delegation"
        if !storage.settings.s3.hasCredentials, headers[delegation] == nil {
            headers[delegation] = "vended-credentials"
        }
        let levels = namespace.map { PercentEncoding.encode($0) }.joined(
            separator: service.separator)
        let url = service.base + (namespace.isEmpty ? "" : "/" + levels) + path
        return try session.send(url, body: body, headers: headers) {
            wasRejected throws(CatalogError) in
            guard let table, grants.withLock({ $0[table]?.config["token"] }) != nil else {
                return nil
            }
            if wasRejected { _ = try fetch(table) }
            return grants.withLock { $0[table]?.config["token"] }
        }
    }

    /// Creates a namespace and its parents, unless they exist.
    private func create(_ namespace: [String]) throws(CatalogError) {
        for count in namespace.indices {
            let levels = JSONValue.array(namespace[...count].map { .string($0) })
            let body = JSONValue.members(["namespace": levels, "properties": .object(JSONObject())])
            do { _ = try send([], "", body.bytes) } catch {
                // The user may lack the right to create a parent that exists.
                let isParent = error.kind == .rejected && count < namespace.count - 1
                if isParent || error.kind == .alreadyExists || error.kind == .conflict { continue }
                throw CatalogError(
                    error.kind == .rejected ? .rejected : .unavailable, error.description)
            }
        }
    }

    private func fetch(_ table: TableIdentifier) throws(CatalogError) -> LoadTableResponse {
        try remember(table, try send(table.namespace, Self.path(of: table)), .rejected)
    }

    private func parse(_ table: TableIdentifier, _ body: [UInt8], _ kind: CatalogError.Kind)
        throws(CatalogError) -> LoadTableResponse
    {
        do { return try LoadTableResponse(parsing: body) } catch {
            throw CatalogError(kind, "cannot use table \(table) of \(settings.uri): \(error)")
        }
    }

    /// Parses a response that carries the table's storage settings, and keeps those.
    private func remember(_ table: TableIdentifier, _ body: [UInt8], _ kind: CatalogError.Kind)
        throws(CatalogError) -> LoadTableResponse
    {
        let response = try parse(table, body, kind)
        let grant = Grant(
            config: response.config, credentials: response.credentials, receivedMs: Self.now)
        grants.withLock { $0[table] = grant }
        return response
    }

    // MARK: Files

    /// - Parameter kind: the kind of any failure. After a change, it must not claim that nothing
    ///   was applied.
    private func loaded(
        _ table: TableIdentifier, _ response: LoadTableResponse, failing kind: CatalogError.Kind
    ) throws(CatalogError) -> LoadedTable {
        do {
            let files = try storage.files(ofTableAt: response.metadata.location) {
                [self] location throws(TableFileError) in
                do { return try s3(for: location, of: table) } catch {
                    throw TableFileError(
                        .failed, "cannot obtain credentials for \(location): \(error)")
                }
            }
            return LoadedTable(
                metadata: response.metadata, metadataLocation: response.metadataLocation ?? "",
                files: files)
        } catch { throw CatalogError(kind, "cannot use table \(table): \(error)") }
    }

    private func s3(for location: String, of table: TableIdentifier) throws -> S3Settings {
        var grant = grants.withLock { $0[table] }
        if grant.map({ $0.isStale($0.config(for: location)) }) ?? true {
            _ = try fetch(table)
            grant = grants.withLock { $0[table] }
        }
        let properties = try service().properties
        let config = grant?.config(for: location) ?? [:]
        try checkSupported(config)
        return storage.settings.s3.overridden(by: properties).overridden(by: config)
    }

    /// Throws if a table's config, or else the catalog's, requires a way to access a bucket that is
    /// not implemented.
    private func checkSupported(_ config: [String: String]) throws(CatalogError) {
        let config = try service().properties.merging(config) { $1 }
        guard config["s3.acl"] == nil else {
            throw CatalogError(.rejected, "the catalog requires s3.acl, which is not supported")
        }
        guard config["s3.remote-signing-enabled"]?.lowercased() != "true" else {
            throw CatalogError(
                .rejected,
                "the catalog requires s3.remote-signing-enabled=true, which is not supported. Turn "
                    + "remote signing off in the catalog, and either let it vend credentials or "
                    + "give the node its own")
        }
    }
}
