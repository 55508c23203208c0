import KafkaText

/// The service that holds the current metadata of tables. Each call blocks until it has an outcome.
package protocol IcebergCatalog {
    /// Whether this is Martlet's own catalog.
    var isBuiltIn: Bool { get }

    /// Returns the current state of a table.
    func load(_ table: TableIdentifier) throws(CatalogError) -> LoadedTable

    /// Creates a table, and its namespace if that is missing. The catalog may renumber fields, so
    /// use the schema and the spec of the result.
    func create(_ request: CreateTableRequest, in namespace: [String]) throws(CatalogError)
        -> LoadedTable

    /// Applies all updates if all requirements hold, and returns the new state.
    func commit(_ commit: TableCommit, to table: TableIdentifier) throws(CatalogError)
        -> LoadedTable
}

/// A table as its catalog returned it.
package struct LoadedTable {
    package var metadata: TableMetadata
    package var metadataLocation: String
    /// Access to the table's files, with any credentials that the catalog vended.
    package var files: any TableFiles

    package init(metadata: TableMetadata, metadataLocation: String, files: any TableFiles) {
        self.metadata = metadata
        self.metadataLocation = metadataLocation
        self.files = files
    }
}

/// A failed request to a catalog.
package struct CatalogError: Error, Equatable, CustomStringConvertible {
    /// The outcome. Only after `unknownOutcome` can the request have had an effect.
    package enum Kind: Sendable {
        case notFound
        case alreadyExists
        /// The table has changed; reload it.
        case conflict
        /// The request is invalid or not authorized, so a retry would fail too.
        case rejected
        /// A load failed, or a change was certainly not applied; retry it.
        case unavailable
        /// The change may have been applied, or may be applied later.
        case unknownOutcome
    }

    package let kind: Kind
    package let description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }
}

/// The name of a table in a catalog.
package struct TableIdentifier: Hashable, Sendable, CustomStringConvertible {
    @ComparedByBytes package var namespace: [String]
    @ComparedByBytes package var name: String

    package init(namespace: [String], name: String) {
        self.namespace = namespace
        self.name = name
    }

    /// Parses `NAMESPACE.TABLE`. The namespace may have several levels.
    package init(parsing text: String) throws(DataError) {
        let parts = text.unicodeScalars.split(separator: ".", omittingEmptySubsequences: false)
            .map { String($0) }
        guard parts.count > 1, !parts.contains("") else {
            throw DataError("\"\(text)\" is not a valid table name; use NAMESPACE.TABLE")
        }
        self.init(namespace: parts.dropLast(), name: parts[parts.count - 1])
    }

    /// The levels of the namespace and the name, separated by periods.
    package var description: String { (namespace + [name]).joined(separator: ".") }
}

extension TableIdentifier: MemberValue {
    /// Parses the JSON form.
    package init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "a table identifier")
        self.init(namespace: try members.required("namespace"), name: try members.required("name"))
    }

    /// The JSON form.
    package var json: JSONValue { ["namespace": namespace.json, "name": name.json] }
}
