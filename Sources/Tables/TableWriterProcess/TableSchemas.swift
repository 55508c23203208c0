import BlockingAdmin
import KafkaConfig
import KafkaText
import MartletClient
import MartletHTTPClient
import MartletRegistryClient
import RowConversion
import SchemaLanguages
import Synchronization

/// The part of a topic's records that needs a schema.
package struct SchemaUse: Sendable {
    let topic: String
    let isKey: Bool

    /// The subject under Confluent's default strategy.
    package var subject: String { topic + (isKey ? "-key" : "-value") }

    /// Returns whether a schema with these subjects may be used. A key, such as a long, can start
    /// like one with an ID by chance, so its schema must be that of this topic's keys, of the topic
    /// that this one mirrors, or of a record's name.
    package func accepts(_ id: SchemaID, subjects: @autoclosure () throws -> [String]) rethrows
        -> Bool
    {
        guard isKey, case .number = id else { return true }
        return try subjects().contains {
            $0.hasSuffix("-key") ? subject.hasSuffix($0) : !$0.hasSuffix("-value")
        }
    }
}

/// A schema registry, which all tables share.
package protocol SchemaSource: Sendable {
    /// Returns the schema of a key or value. It blocks, and throws if the registry is unusable.
    ///
    /// - Parameter sinceMs: a monotonic time at which the record existed. The result must cover
    ///   every schema that was registered before it.
    func schema(_ id: SchemaID, of use: SchemaUse, sinceMs: Int64) throws -> SchemaLookupResult
}

/// A registry that is not queried for a while after a failure, so that its timeouts occupy few
/// threads however many tables wait for it.
package final class GuardedSchemas: Sendable {
    private let source: any SchemaSource
    private let outage = Mutex<(reason: String, untilMs: Int64)?>(nil)

    package init(_ source: any SchemaSource) { self.source = source }

    /// Returns the source's result, or its recent failure.
    func schema(_ id: SchemaID, of use: SchemaUse, sinceMs: Int64) -> SchemaLookupResult {
        let start = Clocks.monotonic
        if let known = outage.withLock({ $0 }), start < known.untilMs {
            return .unavailable(known.reason)
        }
        do { return try source.schema(id, of: use, sinceMs: sinceMs) } catch {
            let end = Clocks.monotonic
            outage.withLock { $0 = (error.cause, end + (end - start)) }
            return .unavailable(error.cause)
        }
    }
}

/// The schema lookups of one table.
package final class TableSchemas: SchemaLookup {
    private struct Lookup: Hashable {
        let id: SchemaID
        let isKey: Bool
    }

    /// The maximum number of entries in `invalid`.
    private static let maxInvalid = 2000

    private let topic: String
    private let source: GuardedSchemas
    /// The lookups for the current Fetch response that found no usable schema, with their results.
    private var invalid: [Lookup: SchemaLookupResult] = [:]
    private var firstLookupMs: Int64?

    package init(topic: String, _ source: GuardedSchemas) {
        self.topic = topic
        self.source = source
    }

    /// Forgets the unknown IDs, which may be registered before the next records are written.
    func willFetch() {
        invalid = [:]
        firstLookupMs = nil
    }

    package func schema(_ id: SchemaID, isKey: Bool) -> SchemaLookupResult {
        let lookup = Lookup(id: id, isKey: isKey)
        if let known = invalid[lookup] { return known }
        let sinceMs = firstLookupMs ?? Clocks.monotonic
        firstLookupMs = sinceMs
        let result = source.schema(id, of: SchemaUse(topic: topic, isKey: isKey), sinceMs: sinceMs)
        switch result {
        case .invalid, .unrelated: if invalid.count < Self.maxInvalid { invalid[lookup] = result }
        case .found, .unavailable: break
        }
        return result
    }
}

/// The registry that `martlet.table.schema.registry.url` names.
package struct ExternalSchemas: SchemaSource {
    private struct UnknownID: Error {}

    /// The values that select a supported source of credentials, by key.
    private static let sources = [
        "basic.auth.credentials.source": ["URL", "USER_INFO"],
        "bearer.auth.credentials.source": ["STATIC_TOKEN"],
    ]
    private static let keys = ["url", "basic.auth.user.info", "bearer.auth.token"] + sources.keys

    private let addresses: [String]
    private let authorization: String?
    private let tls: TLSSettings?

    /// Returns nil without properties. The errors never contain a secret.
    ///
    /// - Parameter properties: the node's keys under `TableConfigs.registryPrefix`, without it.
    package init?(_ properties: [String: String]) throws(Failure) {
        guard !properties.isEmpty else { return nil }
        let prefix = TableConfigs.registryPrefix
        for (key, value) in properties.sorted(by: { $0.key < $1.key }) {
            guard Self.keys.contains(key) || key.hasPrefix("ssl.") else {
                throw Failure(
                    "\(prefix)\(key) is not supported.",
                    remedy: "Use \(Self.keys.sorted().joined(separator: ", ")) and ssl.*.")
            }
            guard let allowed = Self.sources[key], !allowed.contains(value) else { continue }
            throw Failure("\(prefix)\(key)=\(value): expected \(allowed.joined(separator: " or "))")
        }
        addresses = (properties["url"] ?? "").commaSeparated
        guard !addresses.isEmpty,
            addresses.allSatisfy({ $0.hasPrefix("http://") || $0.hasPrefix("https://") })
        else { throw Failure("\(prefix)url must be a list of http:// or https:// URLs.") }
        authorization =
            properties["bearer.auth.token"].map { "Bearer \($0)" }
            ?? properties["basic.auth.user.info"].map(SchemaRequests.basic)
        var network = NetworkSettings(bootstrap: [])
        let own = properties.filter { $0.key.hasPrefix("ssl.") }
        do throws(ClientError) {
            if !own.isEmpty { try network.apply(own.merging(["security.protocol": "SSL"]) { $1 }) }
            _ = try network.tls?.makeContext()
        } catch { throw Failure("\(prefix)\(error)") }
        tls = network.tls
    }

    package func schema(_ id: SchemaID, of use: SchemaUse, sinceMs: Int64) throws
        -> SchemaLookupResult
    {
        let type = Language()
        let context = try tls?.makeContext()
        let requests = SchemaRequests(addresses: addresses, authorization: authorization) {
            method, url, headers, _ in
            let status: Int
            let body: [UInt8]
            do throws(HTTPFailure) {
                var call = try HTTPCall(method, url: url, headers: headers)
                call.maxResponseBytes = 16 << 20
                call.tls = context
                let reply = try await call.send()
                status = reply.status
                body = reply.body
            } catch {
                throw RegistryUnavailableError(
                    "no response from the schema registry \(url): \(error)")
            }
            // `SchemaRequests` reports a body that is not JSON.
            if url.hasSuffix("ids/\(id)"), let json = try? JSONValue(parsing: body) {
                // A wrong URL may cause another 404, which must not make records bad.
                if status == 404, json["error_code"]?.integer == 40403 { throw UnknownID() }
                type.name.withLock { $0 = json["schemaType"]?.string ?? $0 }
            }
            return (status, body)
        }
        do {
            let found = try blocking {
                guard case .number(let number) = id else {
                    return try await requests.schema(guid: "\(id)")
                }
                return try await requests.schema(id: number)
            }
            let isAccepted = try use.accepts(
                id, subjects: Array(blocking { try await requests.versions(id: found.id) }.keys))
            guard isAccepted else { return .unrelated }
            guard !found.text.isEmpty else { throw Failure("the registry returned no schema") }
            return Self.parse(found, type.name.withLock { $0 })
        } catch is UnknownID { return .invalid("the schema registry has no schema with ID \(id)") }
    }

    private final class Language: Sendable { let name = Mutex("AVRO") }

    private static func parse(_ found: SchemaRequests.Found, _ type: String) -> SchemaLookupResult {
        guard let language = SchemaLanguage(rawValue: type) else {
            return .invalid("the schema has the unknown type \(type)")
        }
        let imports = found.imports.map { SchemaImport(name: $0.name, text: $0.text) }
        do throws(DataError) {
            return .found(
                try ParsedSchema(language, found.text, imports: imports, checks: .structure))
        } catch { return .invalid("the schema is invalid: \(error)") }
    }
}
