/// Decodes data that was written with a schema. Returns nil for other data.
package typealias SchemaReader = @Sendable (_ data: [UInt8]) -> SchemaText?

/// Data decoded to JSON, with the ID of its schema.
package struct SchemaText: Sendable {
    let schemaID: Int32
    let json: [UInt8]

    package init(schemaID: Int32, json: [UInt8]) {
        self.schemaID = schemaID
        self.json = json
    }
}

/// The schema registry for a cluster's data.
package struct SchemaSource: Sendable {
    /// The registry's storage topic. If it does not exist, no data has a schema, and the registry
    /// is not queried, since it would create the topic.
    let topic: String
    /// Returns the decoder for data with a schema, or nil while the registry is unavailable.
    let reader: @Sendable () async throws -> SchemaReader?

    package init(
        topic: String, reader: @escaping @Sendable () async throws -> SchemaReader?
    ) {
        self.topic = topic
        self.reader = reader
    }
}

extension ConsoleAPI {
    /// Returns the schema decoder, or nil if no data has a schema.
    func schemaReader() async throws -> SchemaReader? {
        guard let schemas, try await snapshots.current().topic(schemas.topic) != nil else {
            return nil
        }
        return try await schemas.reader()
    }
}
