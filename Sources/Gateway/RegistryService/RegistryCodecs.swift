import KafkaText
import SchemaLanguages
import SchemaRegistry
import Synchronization

/// A cache of codecs and schema IDs. The schema behind an ID never changes.
final class KnownCodecs: Sendable {
    private struct State {
        var codecs: [Int32: SchemaCodec] = [:]
        var codecBytes = 0
        var ids: [[UTF8Key]: Int32] = [:]
        var idBytes = 0
    }
    private let state = Mutex(State())
    /// The maximum number of cached schemas. The cache is cleared when it is reached.
    private static let limit = 1000
    /// Maximum estimated memory of the cached codecs, and of the cached lookup keys, in bytes.
    private static let maxBytes = 128 << 20

    func codec(_ id: Int32) -> SchemaCodec? { state.withLock { $0.codecs[id] } }
    func id(_ name: [UTF8Key]) -> Int32? { state.withLock { $0.ids[name] } }

    func keep(_ codec: SchemaCodec, bytes: Int) {
        state.withLock { state in
            if state.codecs.count >= Self.limit || state.codecBytes + bytes > Self.maxBytes {
                (state.codecs, state.codecBytes) = ([:], 0)
            }
            state.codecBytes += bytes
            state.codecs[codec.id] = codec
        }
    }

    func keep(_ id: Int32, as name: [UTF8Key]) {
        let bytes = name.reduce(0) { $0 + $1.string.utf8.count }
        state.withLock { state in
            if state.ids.count >= Self.limit || state.idBytes + bytes > Self.maxBytes {
                (state.ids, state.idBytes) = ([:], 0)
            }
            state.idBytes += bytes
            state.ids[name] = id
        }
    }
}

/// The limit on schema decoding work that all records of one request or stream share.
package final class DecodingSession: Sendable {
    fileprivate let budget = Mutex(SchemaBudget())

    package init() {}
}

extension RegistryResponder {
    /// Returns the codec for a schema ID.
    package func codec(_ id: Int32) async throws(RegistryError) -> SchemaCodec {
        if let known = codecs.codec(id) { return known }
        try await waitUntilReady()
        return try readCodec(id)
    }

    /// Decodes data with a schema to JSON, without waiting. Returns nil if the data has no schema,
    /// does not match its schema, or exceeds the session's budget.
    package func json(of data: [UInt8], in session: DecodingSession = DecodingSession()) -> (
        schemaID: Int32, json: [UInt8]
    )? {
        guard let id = SchemaCodec.id(of: data) else { return nil }
        do {
            let codec = try codecs.codec(id) ?? readCodec(id)
            return (id, try session.budget.withLock { try codec.decode(data, budget: $0) })
        } catch { return nil }
    }

    /// Creates and caches the codec for a schema that the registry has already read.
    private func readCodec(_ id: Int32) throws(RegistryError) -> SchemaCodec {
        let budget = SchemaBudget()
        let codec = SchemaCodec(id: id, try contents.schema(id, budget: budget))
        codecs.keep(codec, bytes: budget.allocatedBytes)
        return codec
    }

    /// Returns the codec for a schema's text, registering the schema if it is new.
    package func codec(
        _ text: String, _ language: SchemaLanguage, of subject: String
    ) async throws(RegistryError) -> SchemaCodec {
        let name = [subject, language.rawValue, text].map { UTF8Key($0) }
        if let id = codecs.id(name) { return try await codec(id) }
        let body = JSONValue.members([
            "schema": .string(text), "schemaType": .string(language.rawValue),
        ])
        let id = try await id(
            RegistryRequest(
                method: "POST", path: ["subjects", subject, "versions"], body: body.bytes))
        codecs.keep(id, as: name)
        return try await codec(id)
    }

    /// Returns the codec for a version of a subject, or for the latest if `version` is nil.
    package func codec(
        version: Int32?, of subject: String
    ) async throws(RegistryError) -> SchemaCodec {
        let version = version.map { "\($0)" } ?? "latest"
        return try await codec(
            try await id(
                RegistryRequest(method: "GET", path: ["subjects", subject, "versions", version])))
    }

    private func id(_ request: RegistryRequest) async throws(RegistryError) -> Int32 {
        let response = try await decide(request).body ?? []
        let json = try? JSONValue(parsing: response)
        guard let id = json?["id"]?.integer.flatMap({ Int32(exactly: $0) }) else {
            throw RegistryError(50001, "The schema registry's response has no schema ID")
        }
        return id
    }
}
