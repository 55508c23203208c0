import ConsoleCore
import Foundation
import Hummingbird
import KafkaText
import MartletRegistry
import RESTCore
import RegistryService
import SchemaLanguages

/// Routes for the registry's subjects, and for encoding keys and values.
extension ConsoleAPI {
    func addSchemaRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "subjects") { try await subjects($0) }
        api.json(.get, "subjects/:subject") { try await subject($0.name("subject")) }
        api.json(.get, "subjects/:subject/versions/:version") { try await version($0) }
        api.json(.get, "subjects/:subject/example") { try await example($0) }
        api.json(.get, "topics/:topic/subjects") { try await subjects(of: $0.name("topic")) }
        api.json(.get, "schema-ids/:id") { try await usage(of: $0) }
        api.json(.post, "subjects/:subject/check") { call in
            try await registry().send(
                "POST", ["compatibility", "subjects", call.name("subject"), "versions"],
                ["verbose": "true"], try Self.schema(call.body))
        }
        api.json(.post, "subjects/:subject/versions") { call in
            try await registry().send(
                "POST", ["subjects", call.name("subject"), "versions"], [:],
                try Self.schema(call.body))
        }
        api.json(.delete, "subjects/:subject") { call in
            try await delete(["subjects", call.name("subject")])
        }
        api.json(.delete, "subjects/:subject/versions/:version") { call in
            try await delete(["subjects", call.name("subject"), "versions", call.name("version")])
        }
        api.json(.post, "compatibility") { try await setLevel($0.body) }
        api.json(.post, "encode") { try await encode($0.body) }
    }

    /// Returns the registry for a change, which creates its topic if necessary.
    private func registry() async throws -> RegistryResponder {
        guard let schemas else {
            throw ConsoleError(501, "no schema registry is configured for the console")
        }
        if let existing = try await existingRegistry() { return existing }
        return try await schemas()
    }

    private func registry(having subject: String) async throws -> RegistryResponder {
        guard let registry = try await existingRegistry() else {
            throw ConsoleError(
                404, "subject '\(subject)' does not exist",
                remedy: "Register a schema on the Schemas page.")
        }
        return registry
    }

    // MARK: Reading

    private func subjects(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "subject")
        guard let registry = try await existingRegistry() else {
            return .object(page.responseBody([JSONValue](), of: 0) { $0 })
        }
        let names = try await registry.send("GET", ["subjects"]).array?.compactMap(\.string) ?? []
        let found = names.filter { page.finds($0) }
        var rows: [JSONValue] = []
        for name in try page.cut(found, ["subject": { UTF8Key($0) < UTF8Key($1) }]) {
            // Skip a subject that was deleted after it was listed.
            if let row = try await registry.summary(of: name) { rows.append(row) }
        }
        var body = page.responseBody(rows, of: found.count) { $0 }
        body["level"] = try await registry.send("GET", ["config"])["compatibilityLevel"]
        return .object(body)
    }

    private func subject(_ name: String) async throws -> JSONValue {
        let registry = try await registry(having: name)
        guard var row = try await registry.summary(of: name)?.object else {
            throw ConsoleError(
                404, "subject '\(name)' does not exist",
                remedy: "Search for it on the Schemas page."
            )
        }
        row["numbers"] = try await registry.send("GET", ["subjects", name, "versions"])
        let mode = try await registry.send("GET", ["mode", name], ["defaultToGlobal": "true"])
        row["mode"] = mode["mode"]
        return .object(row)
    }

    /// Returns a version with its references, and the versions that reference it.
    private func version(_ call: ConsoleCall) async throws -> JSONValue {
        let subject = call.name("subject")
        let registry = try await registry(having: subject)
        let path = ["subjects", subject, "versions", call.name("version")]
        var version =
            try await registry.send("GET", path, ["referenceFormat": "qualified"]).object ?? [:]
        let ids = try await registry.send("GET", path + ["referencedby"]).array ?? []
        var referrers: [JSONValue] = []
        for id in ids.prefix(ListPage.maxCount) {
            let path = ["schemas", "ids", id.description, "versions"]
            referrers += try await registry.find(path, ["subject": subject])?.array ?? []
        }
        version["referencedBy"] = .array(referrers)
        return .object(version)
    }

    /// Returns the subjects that a topic's name implies, with null for each that does not exist or
    /// that the user may not read.
    private func subjects(of topic: String) async throws -> JSONValue {
        let registry: RegistryResponder?
        do { registry = try await existingRegistry() } catch {
            guard ConsoleError(error).status == 403 else { throw error }
            registry = nil
        }
        let key = try await registry?.summary(of: "\(topic)-key")
        let value = try await registry?.summary(of: "\(topic)-value")
        return ["key": key ?? .null, "value": value ?? .null]
    }

    /// Returns the subjects and versions that have a schema ID.
    private func usage(of call: ConsoleCall) async throws -> JSONValue {
        let subject = call.query["subject"] ?? ""
        let rows = try await registry(having: subject).send(
            "GET", ["schemas", "ids", call.name("id"), "versions"], ["subject": subject])
        return ["rows": rows]
    }

    // MARK: Updates

    private static func schema(_ body: BodyFields) throws(ConsoleError) -> JSONValue {
        var references: [JSONValue] = []
        for row in try body.rows("references") {
            references.append([
                "name": .string(try row.text("name")), "subject": .string(try row.text("subject")),
                "version": .integer(try row.number("version", as: Int32.self)),
            ])
        }
        return [
            "schemaType": .string(try body.text("schemaType")),
            "schema": .string(try body.text("schema")), "references": .array(references),
        ]
    }

    private func delete(_ path: [String]) async throws -> JSONValue {
        _ = try await registry().send("DELETE", path)
        return ["done": true]
    }

    /// Sets the level of a subject, or the global one. Without `level`, the subject inherits it.
    private func setLevel(_ body: BodyFields) async throws -> JSONValue {
        let subject = try body.optionalText("subject")
        let path = ["config"] + (subject.map { [$0] } ?? [])
        guard let level = try body.optionalText("level") else { return try await delete(path) }
        return try await registry().send("PUT", path, [:], ["compatibility": .string(level)])
    }

    // MARK: Encoding

    /// - Parameter id: the schema; nil for the subject's latest.
    private func codec(_ subject: String, id: Int32?) async throws -> ReadableCodec {
        let registry = try await registry(having: subject)
        try await registry.waitUntilLoaded()
        var id = id
        if id == nil {
            let latest = try await registry.send(
                "GET", ["subjects", subject, "versions", "latest"])
            id = latest["id"]?.int64.flatMap(Int32.init(exactly:))
        }
        guard let id else { throw ConsoleError(500, "the registry returned no schema ID") }
        return ReadableCodec(
            id: id, try registry.parsedSchema(id, under: subject, budget: SchemaBudget()))
    }

    private func example(_ call: ConsoleCall) async throws -> JSONValue {
        let codec = try await codec(call.name("subject"), id: nil)
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        let example = codec.example(message: call.query["message"], now: now)
        return [
            "id": .integer(codec.id), "type": .string(codec.schema.language.rawValue),
            "messages": .strings(codec.messages), "example": .string(example.description),
        ]
    }

    /// Returns the bytes of a key or value. Invalid text is a `problem` rather than a failure of
    /// the request, because the page validates as the user types.
    private func encode(_ body: BodyFields) async throws -> JSONValue {
        let format = try body.text("format")
        let text = try body.text("text")
        if let fixed = FixedWidthFormat(rawValue: format) {
            guard let bytes = fixed.encode(text.javaTrimmed) else {
                return ["problem": "'\(text.prefix(100))' is not a valid \(format)"]
            }
            return ["base64": .string(Base64.encode(bytes))]
        }
        guard format == "schema" else {
            throw ConsoleError(
                400, "format must be schema, int, long, double or uuid, got '\(format)'")
        }
        guard JSONValueCount.count(in: Array(text.utf8)) <= ConsoleResponder.maxBodyValues else {
            throw ConsoleError(
                413, "the text has more than \(ConsoleResponder.maxBodyValues) JSON values")
        }
        let codec = try await codec(try body.text("subject"), id: try body.optionalNumber("id"))
        try await registry().checkHasNoWriteRules(codec.id, under: try body.text("subject"))
        let message = try body.optionalText("message")
        do throws(DataError) {
            let bytes = try codec.encode(Array(text.utf8), message: message)
            return ["base64": .string(Base64.encode(bytes))]
        } catch { return ["problem": .string(error.description)] }
    }
}

extension RegistryResponder {
    fileprivate func send(
        _ method: String, _ path: [String], _ query: [String: String] = [:],
        _ body: JSONValue? = nil
    ) async throws(RegistryError) -> JSONValue {
        try await call(
            RegistryRequest(
                method: method, path: path, query: query.map { (name: $0.key, value: $0.value) },
                body: body?.bytes ?? []))
    }

    fileprivate func waitUntilLoaded() async throws(RegistryError) {
        _ = try await send("GET", ["schemas", "types"])
    }

    /// Returns nil if the registry responds with 404.
    fileprivate func find(
        _ path: [String], _ query: [String: String] = [:]
    ) async throws(RegistryError) -> JSONValue? {
        do { return try await send("GET", path, query) } catch {
            guard error.status == 404 else { throw error }
            return nil
        }
    }

    /// Returns a subject's row in the list, or nil if it does not exist.
    fileprivate func summary(of subject: String) async throws(RegistryError) -> JSONValue? {
        guard let latest = try await find(["subjects", subject, "versions", "latest"]),
            let versions = try await find(["subjects", subject, "versions"])
        else { return nil }
        let config = try await send("GET", ["config", subject], ["defaultToGlobal": "true"])
        let own = try await find(["config", subject])
        return [
            "subject": .string(subject), "type": latest["schemaType"] ?? "AVRO",
            "id": latest["id"] ?? .null, "version": latest["version"] ?? .null,
            "versions": .integer(versions.array?.count ?? 0),
            "level": config["compatibilityLevel"] ?? .null, "isOwnLevel": .boolean(own != nil),
        ]
    }
}
