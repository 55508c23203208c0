import KafkaText

/// A schema registry client. The owner supplies the HTTP transport.
package struct SchemaRequests: Sendable {
    /// Sends a request and returns the complete response, whatever its status.
    ///
    /// It throws `RegistryUnavailableError` if there is no response, and the next address is then
    /// tried.
    package typealias Send =
        @Sendable (
            _ method: String, _ url: String, _ headers: [(String, String)], _ body: [UInt8]
        ) async throws -> (status: Int, body: [UInt8])

    /// A schema and its ID.
    package struct Found: Sendable {
        package let id: Int32
        package let text: String
        /// The referenced schemas by reference name, in dependency order.
        package let imports: [(name: String, text: String)]
    }

    private static let type = "application/vnd.schemaregistry.v1+json"

    private let addresses: [String]
    private let authorization: String?
    private let send: Send

    /// - Parameters:
    ///   - addresses: the URLs, tried in order. They may include credentials:
    ///     `http://user:password@host`.
    ///   - authorization: the `Authorization` header, which takes precedence over credentials in
    ///     URLs.
    package init(addresses: [String], authorization: String?, _ send: @escaping Send) {
        self.addresses = addresses
        self.authorization = authorization
        self.send = send
    }

    /// Returns the `Authorization` header for `user:password`.
    package static func basic(_ login: String) -> String {
        "Basic " + Base64.encode(Array(login.utf8))
    }

    // MARK: Queries

    /// Returns the schema with an ID.
    ///
    /// - Throws: `RegistryUnavailableError` if no registry responds; `DataError` if it rejects the
    ///   request. The other methods throw the same errors.
    package func schema(id: Int32) async throws -> Found {
        try await found(request("GET", ["schemas", "ids", "\(id)"]), id: id)
    }

    /// Returns the schema with a GUID. Its `id` is 0, because a GUID belongs to no context.
    package func schema(guid: String) async throws -> Found {
        try await found(request("GET", ["schemas", "guids", guid]), id: 0)
    }

    /// Returns the ID of a schema under a subject.
    ///
    /// - Parameters:
    ///   - language: `AVRO`, `JSON` or `PROTOBUF`.
    ///   - registers: whether to register the schema if the subject does not have it.
    ///   - normalizes: whether to ignore ordering that has no meaning.
    package func id(
        of text: String, _ language: String = "AVRO", under subject: String, registers: Bool,
        normalizes: Bool = false
    ) async throws -> Int32 {
        let isAvro = language == "AVRO"
        let body = JSONValue.members([
            "schema": .string(text), "schemaType": isAvro ? nil : .string(language),
        ])
        let path = ["subjects", subject] + (registers ? ["versions"] : [])
        let query = normalizes ? "?normalize=true" : ""
        return try Self.id(in: await request("POST", path, query: query, body), subject)
    }

    /// Returns the schema's version in each subject that contains it.
    package func versions(id: Int32) async throws -> [String: Int32] {
        var versions: [String: Int32] = [:]
        for found in try await request("GET", ["schemas", "ids", "\(id)", "versions"]).array ?? [] {
            guard let subject = found["subject"]?.string, let version = found["version"]?.integer
            else { continue }
            versions[subject] = Int32(exactly: version)
        }
        return versions
    }

    /// The latest schema of a subject.
    package func latest(under subject: String) async throws -> Found {
        let response = try await request("GET", ["subjects", subject, "versions", "latest"])
        return try await found(response, id: Self.id(in: response, subject))
    }

    /// Returns all schemas of a subject, oldest first.
    package func all(under subject: String) async throws -> [Found] {
        var all: [Found] = []
        for version in try await request("GET", ["subjects", subject, "versions"]).array ?? [] {
            let response = try await request(
                "GET", ["subjects", subject, "versions", "\(version)"])
            all.append(try await found(response, id: Self.id(in: response, subject)))
        }
        return all
    }

    // MARK: Responses

    private static func id(in response: JSONValue, _ subject: String) throws(DataError) -> Int32 {
        guard let id = response["id"]?.integer.flatMap({ Int32(exactly: $0) }) else {
            throw DataError("the schema registry returned no schema ID for \(subject)")
        }
        return id
    }

    private func found(_ response: JSONValue, id: Int32) async throws -> Found {
        Found(
            id: id, text: response["schema"]?.string ?? "", imports: try await imports(of: response)
        )
    }

    /// Fetches the schemas that `schema` references, directly or indirectly.
    ///
    /// - Parameter ancestors: the request paths of the references that led to `schema`.
    private func imports(
        of schema: JSONValue, ancestors: [[String]] = []
    ) async throws -> [(name: String, text: String)] {
        var imports: [(name: String, text: String)] = []
        for reference in schema["references"]?.array ?? [] {
            guard let name = reference["name"]?.string,
                !imports.contains(where: { $0.name == name })
            else { continue }
            let version = reference["version"]?.integer ?? 1
            let subject = reference["subject"]?.string ?? ""
            let path = ["subjects", subject, "versions", "\(version)"]
            guard !ancestors.contains(path) else {
                throw DataError(
                    "the schema registry returned cyclic references: version \(version) of "
                        + "\(subject) depends on itself")
            }
            let found = try await request("GET", path)
            imports += try await self.imports(of: found, ancestors: ancestors + [path])
            imports.append((name, found["schema"]?.string ?? ""))
        }
        return imports
    }

    // MARK: Requests

    private func request(
        _ method: String, _ path: [String], query: String = "", _ body: JSONValue? = nil
    ) async throws -> JSONValue {
        let path = path.map { PercentEncoding.encode($0) }.joined(separator: "/") + query
        var headers = [("Accept", Self.type)]
        if body != nil { headers.append(("Content-Type", Self.type)) }
        var failure = RegistryUnavailableError("schema.registry.url is empty")
        for address in addresses {
            let (url, login) = Self.split(address)
            let authorization = authorization ?? login.map(Self.basic)
            do {
                let response = try await send(
                    method, "\(url)/\(path)",
                    headers + (authorization.map { [("Authorization", $0)] } ?? []),
                    body?.bytes ?? [])
                let text = String(decoding: response.body.prefix(1000), as: UTF8.self)
                if response.status >= 500 || response.status == 429 {
                    failure = RegistryUnavailableError(
                        "the schema registry \(url) responded with status \(response.status): "
                            + "\(text)")
                    continue
                }
                guard (200...299).contains(response.status) else {
                    throw DataError(
                        "the schema registry \(url) rejected \(method) /\(path): \(text)")
                }
                return try JSONValue(parsing: response.body)
            } catch let error as RegistryUnavailableError { failure = error }
        }
        throw failure
    }

    /// Splits an address into the URL without credentials and the credentials.
    private static func split(_ address: String) -> (url: String, login: String?) {
        var url = address
        while url.hasSuffix("/") { url.removeLast() }
        guard let start = url.firstRange(of: "://")?.upperBound,
            let at = url[start...].prefix(while: { $0 != "/" }).lastIndex(of: "@")
        else { return (url, nil) }
        let login = String(url[start..<at])
        url.removeSubrange(start...at)
        return (url, login)
    }
}

/// No registry responded. A retry may succeed.
package struct RegistryUnavailableError: Error, CustomStringConvertible {
    package let description: String
    package init(_ description: String) { self.description = description }
}
