import ConsoleCore
import MartletClient
import MartletRegistry
import RegistryService
import SchemaLanguages
import Synchronization

/// Returns the schema registry as the console's user may use it, and starts it if necessary.
package typealias SchemaSource = @Sendable () async throws -> RegistryResponder

extension ConsoleAPI {
    /// Returns the registry, or nil if its topic does not exist. Then there are no schemas, and
    /// starting the registry would create the topic.
    ///
    /// - Throws: `topicAuthorizationFailed` if the user may not read schemas.
    func existingRegistry() async throws -> RegistryResponder? {
        guard let schemas else { return nil }
        let topic = RegistrySettings.defaultTopic
        do { _ = try await admin.describeTopics([topic]).result(topic) as TopicDescription } catch {
            guard error.kafkaError == .unknownTopicOrPartition else { throw error }
            return nil
        }
        return try await schemas()
    }

    /// Returns the codecs for one request's records; nil if the data has to be shown as bytes.
    func schemaCodecs() async throws -> SchemaCodecs? {
        do {
            guard let registry = try await existingRegistry() else { return nil }
            return await registry.isReady(within: .seconds(5)) ? SchemaCodecs(registry) : nil
        } catch ClientError.broker(.topicAuthorizationFailed, _) {
            return nil
        }
    }
}

/// Decodes the records of one request or stream, within one budget of work.
final class SchemaCodecs: Sendable {
    private struct Key: Hashable {
        let id: Int32
        let subject: String
    }
    private struct State {
        var codecs: [Key: ReadableCodec] = [:]
        var bytes = 0
        let budget = SchemaBudget()
    }

    /// The maximum estimated memory of the cached codecs. The cache is cleared beyond it.
    private static let maxBytes = 128 << 20

    private let registry: RegistryResponder
    private let state = Mutex(State())

    init(_ registry: RegistryResponder) { self.registry = registry }

    /// Returns nil if the data has no known schema, does not match it, or exceeds the budget.
    func decode(_ data: [UInt8], subject: String) -> DecodedData? {
        guard let id = SchemaCodec.id(of: data) else { return nil }
        return state.withLock { state in
            guard let codec = codec(Key(id: id, subject: subject), &state),
                let json = try? codec.decode(data, budget: state.budget)
            else { return nil }
            return DecodedData(
                json: json, format: codec.schema.language.rawValue, schemaID: id,
                message: codec.message(in: data))
        }
    }

    private func codec(_ key: Key, _ state: inout State) -> ReadableCodec? {
        if let known = state.codecs[key] { return known }
        let budget = SchemaBudget()
        guard let schema = try? registry.parsedSchema(key.id, under: key.subject, budget: budget)
        else { return nil }
        if state.bytes > Self.maxBytes {
            state.codecs = [:]
            state.bytes = 0
        }
        state.bytes += budget.allocatedBytes + 1024
        state.codecs[key] = ReadableCodec(id: key.id, schema)
        return state.codecs[key]
    }
}
