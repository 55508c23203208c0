import BlockingAdmin
import KafkaConfig
import KafkaText
import MartletClient
import MartletHTTPClient
import MartletRegistryClient
import RowConversion
import SchemaLanguages
import Synchronization

/// A schema registry, which all tables share.
package protocol SchemaSource: Sendable {
    /// Returns the schema of a value of `topic`. It blocks, and throws if the registry is unusable.
    ///
    /// - Parameter sinceMs: a monotonic time at which the value existed. The result must cover
    ///   every schema that was registered before it.
    func schema(id: Int32, topic: String, sinceMs: Int64) throws -> SchemaLookupResult
}

/// A registry that is not queried for a while after a failure, so that its timeouts occupy few
/// threads however many tables wait for it.
final class GuardedSchemas: Sendable {
    private let source: any SchemaSource
    private let outage = Mutex<(reason: String, untilMs: Int64)?>(nil)

    init(_ source: any SchemaSource) { self.source = source }

    /// Returns the source's result, or its recent failure.
    func schema(id: Int32, topic: String, sinceMs: Int64) -> SchemaLookupResult {
        let start = Clocks.monotonic
        if let known = outage.withLock({ $0 }), start < known.untilMs {
            return .unavailable(known.reason)
        }
        do { return try source.schema(id: id, topic: topic, sinceMs: sinceMs) } catch {
            let end = Clocks.monotonic
            outage.withLock { $0 = (error.cause, end + (end - start)) }
            return .unavailable(error.cause)
        }
    }
}

/// The schema lookups of one table.
final class TableSchemas: SchemaLookup {
    private let topic: String
    private let source: GuardedSchemas
    /// The IDs in the current Fetch response that have no usable schema, with the reason.
    private var invalid: [Int32: String] = [:]
    private var firstLookupMs: Int64?

    init(topic: String, _ source: GuardedSchemas) {
        self.topic = topic
        self.source = source
    }

    /// Forgets the unknown IDs, which may be registered before the next records are written.
    func willFetch() {
        invalid = [:]
        firstLookupMs = nil
    }

    func schema(id: Int32) -> SchemaLookupResult {
        if let reason = invalid[id] { return .invalid(reason) }
        let sinceMs = firstLookupMs ?? Clocks.monotonic
        firstLookupMs = sinceMs
        let result = source.schema(id: id, topic: topic, sinceMs: sinceMs)
        if case .invalid(let reason) = result, invalid.count < 1000 { invalid[id] = reason }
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

    package func schema(id: Int32, topic: String, sinceMs: Int64) throws -> SchemaLookupResult {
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
            if url.hasSuffix("/schemas/ids/\(id)"), let json = try? JSONValue(parsing: body) {
                // A wrong URL may cause another 404, which must not make records bad.
                if status == 404, json["error_code"]?.integer == 40403 { throw UnknownID() }
                type.name.withLock { $0 = json["schemaType"]?.string ?? $0 }
            }
            return (status, body)
        }
        do {
            let found = try blocking { try await requests.schema(id: id) }
            guard !found.text.isEmpty else { throw Failure("the registry returned no schema") }
            return Self.parse(found, type.name.withLock { $0 })
        } catch is UnknownID { return .invalid("the schema registry has no schema with ID \(id)") }
    }

    private final class Language: Sendable { let name = Mutex("AVRO") }

    private static func parse(_ found: SchemaRequests.Found, _ type: String) -> SchemaLookupResult {
        guard let language = SchemaLanguage(rawValue: type) else {
            return .invalid("schema \(found.id) has the unknown type \(type)")
        }
        let imports = found.imports.map { SchemaImport(name: $0.name, text: $0.text) }
        do throws(DataError) {
            return .found(
                try ParsedSchema(language, found.text, imports: imports, checks: .structure))
        } catch { return .invalid("schema \(found.id) is invalid: \(error)") }
    }
}
