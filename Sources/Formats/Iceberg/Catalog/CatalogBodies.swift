import KafkaText

/// A body of the REST catalog API that has at most `IcebergLimits.requestBytes`.
package protocol CatalogBody: Equatable, Sendable {
    init(json: JSONValue) throws(DataError)
    var json: JSONValue { get }
}

extension CatalogBody {
    /// Parses the body, or throws if it is invalid or too large.
    package init(parsing bytes: [UInt8]) throws(DataError) {
        let json = try JSONReader.document(bytes, limit: IcebergLimits.requestBytes) {
            reader throws(DataError) in try reader.anyValue()
        }
        try self.init(json: json)
    }

    /// The body as JSON.
    package var bytes: [UInt8] { json.bytes }
}

/// A request to change a table atomically.
package struct TableCommit: CatalogBody {
    package var requirements: [TableRequirement]
    package var updates: [TableUpdate]
    package var identifier: TableIdentifier?

    package init(
        requirements: [TableRequirement], updates: [TableUpdate], identifier: TableIdentifier? = nil
    ) {
        self.requirements = requirements
        self.updates = updates
        self.identifier = identifier
    }

    package init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "the commit")
        self.init(
            requirements: try members.required("requirements"),
            updates: try members.required("updates"), identifier: try members.optional("identifier")
        )
    }

    package var json: JSONValue {
        .members([
            "identifier": identifier?.json, "requirements": requirements.json,
            "updates": updates.json,
        ])
    }
}

/// A request to create a table. The catalog may renumber its fields.
package struct CreateTableRequest: CatalogBody {
    package var name: String
    package var schema: IcebergSchema
    package var spec: PartitionSpec
    package var properties: [String: String]
    package var location: String?
    package var sortOrder: JSONValue?
    /// Whether the catalog only returns metadata, and a commit with `assert-create` follows.
    package var isStaged: Bool

    package init(
        name: String, schema: IcebergSchema, spec: PartitionSpec = PartitionSpec(),
        properties: [String: String] = [:], location: String? = nil, sortOrder: JSONValue? = nil,
        isStaged: Bool = false
    ) {
        self.name = name
        self.schema = schema
        self.spec = spec
        self.properties = properties
        self.location = location
        self.sortOrder = sortOrder
        self.isStaged = isStaged
    }

    package init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "the request")
        self.init(
            name: try members.required("name"), schema: try members.required("schema"),
            spec: try members.optional("partition-spec") ?? PartitionSpec(),
            properties: try members.optional("properties") ?? [:],
            location: try members.optional("location"),
            sortOrder: try members.optional("write-order"),
            isStaged: try members.optional("stage-create") ?? false)
        if let sortOrder {
            _ = try Members(sortOrder, of: "a sort order").required("fields") as [JSONValue]
        }
    }

    package var json: JSONValue {
        .members([
            "name": name.json, "location": location?.json, "schema": schema.json,
            "partition-spec": spec.json, "write-order": sortOrder, "stage-create": isStaged.json,
            "properties": properties.json,
        ])
    }
}

/// Settings with which a client accesses the files whose locations start with `prefix`.
package struct StorageCredential: Equatable, Sendable {
    package var prefix: String
    package var config: [String: String]

    package init(prefix: String, config: [String: String]) {
        self.prefix = prefix
        self.config = config
    }
}

extension StorageCredential: MemberValue {
    init(json: JSONValue) throws(DataError) {
        let members = try Members(json, of: "a credential")
        self.init(prefix: try members.required("prefix"), config: try members.required("config"))
    }

    var json: JSONValue { ["prefix": prefix.json, "config": config.json] }
}

/// The response to a request that loads, creates or changes a table.
package struct LoadTableResponse: Equatable, Sendable {
    package var metadata: TableMetadata
    /// The location of the metadata file; nil for a staged table.
    package var metadataLocation: String?
    package var config: [String: String]
    package var credentials: [StorageCredential]

    package init(
        metadata: TableMetadata, metadataLocation: String?, config: [String: String] = [:],
        credentials: [StorageCredential] = []
    ) {
        self.metadata = metadata
        self.metadataLocation = metadataLocation
        self.config = config
        self.credentials = credentials
    }

    /// Parses the body, or throws if it is invalid or too large.
    package init(parsing bytes: [UInt8]) throws(DataError) {
        var metadata: TableMetadata?
        let limit = IcebergLimits.metadataBytes + IcebergLimits.requestBytes
        let json = try JSONReader.document(bytes, limit: limit) { reader throws(DataError) in
            try reader.object(streaming: "metadata") { reader throws(DataError) in
                metadata = try TableMetadata(from: &reader)
            }
        }
        guard let metadata else { throw DataError("the response lacks the member \"metadata\"") }
        let members = try Members(json, of: "the response")
        self.init(
            metadata: metadata, metadataLocation: try members.optional("metadata-location"),
            config: try members.optional("config") ?? [:],
            credentials: try members.optional("storage-credentials") ?? [])
    }

    /// Parses a body that is already a tree. `init(parsing:)` is faster.
    package init(json: JSONValue) throws(DataError) { try self.init(parsing: json.bytes) }

    /// The body as JSON.
    package var bytes: [UInt8] {
        let json = JSONValue.members([
            "metadata-location": metadataLocation?.json, "config": config.json,
            "storage-credentials": credentials.isEmpty ? nil : credentials.json,
        ])
        var bytes: [UInt8] = []
        bytes.append(json, streaming: "metadata") { $0 += metadata.bytes }
        return bytes
    }
}

/// The body of an error response.
package struct IcebergErrorBody: CatalogBody {
    package var message: String
    /// The name of the exception that Java's client throws.
    package var type: String
    /// The HTTP status.
    package var code: Int

    package init(message: String, type: String, code: Int) {
        self.message = message
        self.type = type
        self.code = code
    }

    /// Creates the response that reports an error about a table.
    package init(_ error: CatalogError) {
        message = error.description
        (code, type) =
            switch error.kind {
            case .notFound: (404, "NoSuchTableException")
            case .alreadyExists: (409, "AlreadyExistsException")
            case .conflict: (409, "CommitFailedException")
            case .rejected: (400, "BadRequestException")
            case .unavailable: (503, "ServiceUnavailableException")
            case .unknownOutcome: (500, "CommitStateUnknownException")
            }
    }

    package init(json: JSONValue) throws(DataError) {
        let error: JSONValue = try Members(json, of: "the response").required("error")
        let members = try Members(error, of: "the error")
        self.init(
            message: try members.optional("message") ?? "",
            type: try members.optional("type") ?? "",
            code: try members.required("code"))
    }

    package var json: JSONValue {
        ["error": ["message": message.json, "type": type.json, "code": code.json]]
    }
}
