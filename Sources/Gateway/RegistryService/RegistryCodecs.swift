import KafkaText
import MartletRegistry
import SchemaLanguages
import Synchronization

/// A cache of codecs, and of the results of registrations.
final class KnownCodecs: Sendable {
    /// The subject and ID under which a schema's text is registered.
    typealias Registration = (subject: String, id: Int32)

    private struct State {
        var codecs: UTF8Dictionary<SchemaCodec> = [:]
        var codecBytes = 0
        var registrations: [[UTF8Key]: Registration] = [:]
        var registrationBytes = 0
        /// The position in the registry's topic at which `registrations` hold. Any change may
        /// outdate them, such as a deletion or a new rule.
        var position: Int64 = 0
    }
    private let state = Mutex(State())
    /// The maximum number of cached schemas. The cache is cleared when it is reached.
    private static let limit = 1000
    /// Maximum estimated memory of the cached codecs, and of the cached lookup keys, in bytes.
    private static let maxBytes = 128 << 20

    func codec(_ key: String) -> SchemaCodec? { state.withLock { $0.codecs[key] } }

    func registration(_ key: [UTF8Key], at position: Int64) -> Registration? {
        state.withLock { $0.position == position ? $0.registrations[key] : nil }
    }

    func keep(_ codec: SchemaCodec, as key: String, bytes: Int) {
        state.withLock { state in
            if state.codecs.count >= Self.limit || state.codecBytes + bytes > Self.maxBytes {
                state.codecs = [:]
                state.codecBytes = 0
            }
            state.codecBytes += bytes
            state.codecs[key] = codec
        }
    }

    func keep(_ registration: Registration, as key: [UTF8Key], at position: Int64) {
        let bytes = key.reduce(0) { $0 + $1.string.utf8.count }
        state.withLock { state in
            if state.position != position || state.registrations.count >= Self.limit
                || state.registrationBytes + bytes > Self.maxBytes
            {
                state.registrations = [:]
                state.registrationBytes = 0
                state.position = position
            }
            state.registrationBytes += bytes
            state.registrations[key] = registration
        }
    }
}

extension RegistryResponder {
    /// Returns the codec for reading data with a schema ID.
    ///
    /// - Parameter subject: selects the context of the ID, such as `orders-value` for a value of
    ///   the topic `orders`.
    package func codec(_ id: Int32, subject: String) async throws(RegistryError) -> SchemaCodec {
        try await waitUntilReady()
        return try loadedCodec(id, subject, isForWriting: false)
    }

    /// Returns the codec for writing data with a schema ID. Throws 422 if the schema has rules that
    /// a serializer must execute, as all codecs for writing do.
    package func codec(forWriting id: Int32, subject: String) async throws(RegistryError)
        -> SchemaCodec
    {
        try await waitUntilReady()
        return try loadedCodec(id, subject, isForWriting: true)
    }

    /// Returns the codec for a schema that the registry has already read.
    private func loadedCodec(
        _ id: Int32, _ subject: String, isForWriting: Bool
    ) throws(RegistryError) -> SchemaCodec {
        let state = contents.state
        let handle = try state.handle(id: Int(id), subject: subject)
        if isForWriting { try handle.checkHasNoWriteRules() }
        if let known = codecs.codec(handle.key) { return known }
        let budget = SchemaBudget()
        let codec = SchemaCodec(id: id, try state.parse(handle, budget: budget))
        codecs.keep(codec, as: handle.key, bytes: budget.allocatedBytes)
        return codec
    }

    /// Returns the codec for writing with a schema's text, and the subject under which the schema
    /// is registered if it is new: `prefix`, optionally followed by the schema's record name.
    package func codec(
        _ text: String, _ language: SchemaLanguage, prefix: String, appendsRecordName: Bool
    ) async throws(RegistryError) -> (codec: SchemaCodec, subject: String) {
        let key = [prefix, "\(appendsRecordName)", language.rawValue, text].map { UTF8Key($0) }
        let position = contents.position
        if let (subject, id) = codecs.registration(key, at: position) {
            return (try await codec(forWriting: id, subject: subject), subject)
        }
        var subject = prefix
        if appendsRecordName {
            let schema: ParsedSchema
            do throws(DataError) {
                schema = try ParsedSchema(language, text, checks: .structure)
            } catch {
                throw RegistryError(42201, "Invalid schema: \(error)")
            }
            guard let name = schema.recordName else { throw .noRecordName }
            subject += name
        }
        let body: JSONValue = ["schema": .string(text), "schemaType": .string(language.rawValue)]
        let (id, _) = try await version(
            RegistryRequest(
                method: "POST", path: ["subjects", subject, "versions"], body: body.bytes))
        codecs.keep((subject, id), as: key, at: position)
        return (try await codec(forWriting: id, subject: subject), subject)
    }

    /// Returns the codec for writing with a version of a subject, or with the latest for nil.
    package func codec(
        version: Int32?, of subject: String
    ) async throws(RegistryError) -> SchemaCodec {
        let name = version.map { "\($0)" } ?? "latest"
        let found = try await self.version(
            RegistryRequest(method: "GET", path: ["subjects", subject, "versions", name]))
        return try await codec(forWriting: found.id, subject: found.subject ?? subject)
    }

    /// Sends a request whose response describes a version.
    private func version(
        _ request: RegistryRequest
    ) async throws(RegistryError) -> (id: Int32, subject: String?) {
        let response = try await decide(request).body ?? []
        let json = try? JSONValue(parsing: response)
        guard let id = json?["id"]?.integer.flatMap({ Int32(exactly: $0) }) else {
            throw RegistryError(50001, "The schema registry's response has no schema ID")
        }
        return (id, json?["subject"]?.string)
    }
}

extension RegistryError {
    /// The error for a record name strategy with a schema that has no name.
    package static let noRecordName = RegistryError(
        400,
        "subject_name_strategy needs a record name: use a named Avro type, a Protobuf message or "
            + "a JSON Schema with a title, or specify subject")
}
