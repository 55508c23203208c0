import ConnectCore
import ConnectWorkerCore
import KafkaText
import KafkaWire
import Logging
import MartletRegistryClient
import Synchronization

/// Performs the schema registry lookups that one task's converters request.
final class SchemaLookups: Sendable {
    /// The HTTP clients, keyed by the registry's connection properties.
    private let clients = Mutex<[[String: String]: HTTPCalls]>([:])
    /// The schemas of the subjects that have rejected a new schema. They are cached, because the
    /// lookup is repeated for each record that none of them can hold.
    private let rejecting = Mutex<[SchemaLookup: [SchemaLookupResult]]>([:])

    /// The registry's rejection of the schema, or the schema id, of one record.
    private struct SchemaRejection: Error {
        /// The registry's error codes: schema not found, incompatible schema, invalid schema.
        static let codes: Set<Int> = [40403, 409, 40901, 42201]
        let code: Int
        let reason: String
    }

    /// - Throws: `RetriableError` while no registry responds, `DataError` if it rejects the
    ///   record's schema or id, and `RunFailure` for any other error, which is never tolerated.
    func reply(_ lookup: SchemaLookup) async throws -> SchemaLookupResult {
        let requests = try requests(lookup.registry)
        do {
            switch lookup.query {
            case .schema(let id, let withVersions):
                let found = try await requests.schema(id: id)
                guard !found.text.isEmpty else {
                    throw DataError("the schema registry returned no schema for id \(id)")
                }
                return SchemaLookupResult(
                    id: id, text: found.text, imports: found.imports,
                    versions: withVersions ? try await Self.versions(of: id, requests) : [:])
            case .latest(let subject):
                let found = try await requests.latest(under: subject)
                return SchemaLookupResult(id: found.id, text: found.text, imports: found.imports)
            case .id(let new): return try await id(of: new, lookup, requests)
            }
        } catch let error as RegistryUnavailableError {
            throw RetriableError(error.description)
        } catch let error as SchemaRejection {
            throw DataError(error.reason)
        } catch let error as DataError {
            throw RunFailure(
                "schema lookup failed: \(error). Check the converter's schema.registry.url, its "
                    + "credentials and the subject")
        }
    }

    /// Returns the ID of a schema. If the registry does not have or accept it, returns the
    /// subject's schemas instead, one of which may fit the data.
    private func id(
        of new: SchemaLookup.NewSchema, _ lookup: SchemaLookup, _ requests: SchemaRequests
    ) async throws -> SchemaLookupResult {
        do {
            return SchemaLookupResult(
                id: try await requests.id(
                    of: new.text, new.language, under: new.subject, registers: new.isRegistered,
                    normalizes: new.isNormalized))
        } catch let rejection as SchemaRejection where rejection.code != 42201 {
            var schemas = rejecting.withLock { $0[lookup] } ?? []
            do {
                if schemas.isEmpty {
                    schemas = try await requests.all(under: new.subject).map {
                        SchemaLookupResult(id: $0.id, text: $0.text, imports: $0.imports)
                    }
                }
            } catch is DataError { throw rejection }
            rejecting.withLock {
                if $0.count >= 100 { $0 = [:] }
                $0[lookup] = schemas
            }
            var result = SchemaLookupResult(id: 0)
            result.rejection = (rejection.reason, schemas)
            return result
        }
    }

    /// Returns a schema's version under each subject. Returns none if the registry lacks or denies
    /// that endpoint, since data can be read without them.
    private static func versions(
        of id: Int32, _ requests: SchemaRequests
    ) async throws -> [String: Int32] {
        do { return try await requests.versions(id: id) } catch {
            guard error is DataError || error is SchemaRejection else { throw error }
            return [:]
        }
    }

    /// Throws a retriable error for HTTP 408, and a `SchemaRejection` if the registry reports an
    /// unknown, incompatible or invalid schema. Other responses pass.
    private static func check(_ response: HTTPCalls.Reply, _ method: String, _ url: String) throws {
        guard [404, 408, 409, 422].contains(response.status) else { return }
        let reason = "the schema registry rejected \(method) \(url): \(response.text)"
        if response.status == 408 { throw RegistryUnavailableError(reason) }
        let code = PlainJSON.value(response.body)?.map?["error_code"]?.integer
        if let code, SchemaRejection.codes.contains(Int(code)) {
            throw SchemaRejection(code: Int(code), reason: reason)
        }
    }

    private func requests(_ registry: [String: String]) throws -> SchemaRequests {
        let calls = try client(registry)
        var authorization = registry["bearer.auth.token"].map { "Bearer \($0)" }
        if authorization == nil, registry["basic.auth.credentials.source"] == "USER_INFO" {
            authorization = registry["basic.auth.user.info"].map(SchemaRequests.basic)
        }
        let extra = registry.under("request.header.").map { ($0.key, $0.value) }
        return SchemaRequests(
            addresses: (registry["schema.registry.url"] ?? "").commaSeparated,
            authorization: authorization
        ) { method, url, headers, body in
            do {
                let reply = try await calls.send(method, url, headers: headers + extra, body: body)
                try Self.check(reply, method, url)
                return (reply.status, reply.body)
            } catch let error as RetriableError {
                throw RegistryUnavailableError(error.description)
            }
        }
    }

    private func client(_ registry: [String: String]) throws -> HTTPCalls {
        try clients.withLock { clients in
            if let client = clients[registry] { return client }
            var options = HTTPOptions()
            func number(_ name: String) -> Int64? {
                registry[name].flatMap { Int64($0.javaTrimmed) }.flatMap { $0 > 0 ? $0 : nil }
            }
            options.connectTimeout = number("http.connect.timeout.ms") ?? options.connectTimeout
            options.readTimeout = number("http.read.timeout.ms") ?? options.readTimeout
            if let host = registry["proxy.host"], !host.isEmpty, let port = number("proxy.port") {
                options.proxy = HTTPProxy(host: host, port: Int(port), user: nil, password: nil)
            }
            let prefix = "ssl."
            if registry.keys.contains(where: { $0.hasPrefix(prefix) }) {
                func secret(_ name: String) -> HiddenText? {
                    registry[prefix + name].map { HiddenText($0) }
                }
                var tls = HTTPSecurity()
                tls.trustStore = registry[prefix + "truststore.location"]
                tls.trustStorePassword = secret("truststore.password")
                tls.keyStore = registry[prefix + "keystore.location"]
                tls.keyStorePassword = secret("keystore.password")
                tls.keyPassword = secret("key.password")
                tls.verifiesHostName =
                    registry[prefix + "endpoint.identification.algorithm"] != ""
                options.tls = tls
            }
            let client = try HTTPCalls(options)
            clients[registry] = client
            return client
        }
    }

    func close() async {
        for client in clients.withLock({ Array($0.values) }) { await client.close() }
    }
}

extension TaskRun {
    /// Converts a record like `attemptConversion`, but retries indefinitely while the registry is
    /// unavailable.
    ///
    /// - Throws: `RecordFailure` or `CancellationError`.
    nonisolated(nonsending) func convert<Value: Sendable>(
        with pipeline: inout RecordPipeline,
        _ body: (inout RecordPipeline) throws(RecordFailure) -> Value
    ) async throws -> Value {
        try await retrying { try await attemptConversion(with: &pipeline, body) }
    }

    /// Converts a record, performing the schema lookups that its converters need.
    ///
    /// - Throws: `RecordFailure`; `RetriableError` if the registry is unavailable;
    ///   `CancellationError`.
    nonisolated(nonsending) func attemptConversion<Value: Sendable>(
        with pipeline: inout RecordPipeline,
        _ body: (inout RecordPipeline) throws(RecordFailure) -> Value
    ) async throws -> Value {
        while true {
            let failure: RecordFailure
            do throws(RecordFailure) { return try body(&pipeline) } catch { failure = error }
            guard let lookup = pipeline.takeLookup() else { throw failure }
            do {
                let result = try await schemas.reply(lookup)
                try pipeline.applyLookup(lookup, result)
                if let reason = result.rejection?.reason {
                    log.warning(
                        """
                        task \(id) is writing with an earlier schema of the subject that has the \
                        same fields, because \(secrets.hide(reason))
                        """)
                }
            } catch let error as DataError {
                throw RecordFailure(
                    failure.stage, failure.className, exception: DataError.javaClassName,
                    error.description)
            }
        }
    }
}
