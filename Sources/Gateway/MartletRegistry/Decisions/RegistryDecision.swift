import KafkaText

/// The outcome of a request: any records to append, and the response to send afterwards. The state
/// does not change until the records are replayed.
package struct RegistryDecision: Sendable {
    package var records: [RegistryRecord] = []
    package var status = 200
    /// Nil for a response without a body.
    package var body: [UInt8]?

    /// Creates a response that changes nothing.
    init(_ json: JSONValue) { body = json.bytes }

    /// Creates a response that changes nothing and whose body is a schema's text.
    init(schemaText: String) { body = Array(schemaText.utf8) }

    init(_ records: [RegistryRecord], _ json: JSONValue) {
        self.records = records
        body = json.bytes
    }

    init(_ records: [RegistryRecord], status: Int) {
        self.records = records
        self.status = status
    }
}
