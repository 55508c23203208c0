import KafkaText
import MartletRegistry
import SchemaLanguages

/// Access to the registry for other parts of the same process, such as the console.
extension RegistryResponder {
    /// Serves a request of the REST API, and returns the body of the response.
    package func call(_ request: RegistryRequest) async throws(RegistryError) -> JSONValue {
        let body = try await decide(request).body ?? Array("null".utf8)
        do throws(DataError) { return try JSONValue(parsing: body) } catch {
            throw RegistryError(50001, "The schema registry's response is not JSON: \(error)")
        }
    }

    /// Parses the schema that an ID means under `subject`, without waiting for the registry to
    /// load. The subject's context is searched first, then those that have the subject.
    package func parsedSchema(
        _ id: Int32, under subject: String, budget: SchemaBudget
    ) throws(RegistryError) -> ParsedSchema {
        let state = contents.state
        return try state.parse(try state.handle(id: Int(id), subject: subject), budget: budget)
    }

    /// Throws 422 if a schema has rules that a serializer must execute when it writes a record.
    package func checkHasNoWriteRules(_ id: Int32, under subject: String) throws(RegistryError) {
        try contents.state.handle(id: Int(id), subject: subject).checkHasNoWriteRules()
    }
}
