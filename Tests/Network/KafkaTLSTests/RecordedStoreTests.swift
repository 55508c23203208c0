import Foundation
import KafkaTLS
import NIOSSL
import ServerTLS
import TestSupport
import Testing

/// Runs the cases of `tests-clients/tls/test_tls_stores.py`, whose results Apache Kafka recorded.
@Suite struct RecordedStoreTests {
    private typealias Properties = [String: String]

    private struct Case: Decodable {
        let server: Properties
        let client: Properties
        let host: String
    }

    /// The loaded settings of a listener or a client.
    private struct Side {
        let keys: KeyStore
        let policy: TLSPolicy
        let server: TLSConfiguration
        let client: TLSConfiguration

        init(_ properties: Properties) throws(StoreError) {
            func text(_ key: String) -> String? { properties["ssl." + key] }
            keys = try KeyStore(
                .file(text("keystore.location") ?? ""), password: text("keystore.password"),
                keyPassword: text("key.password"),
                manager: .init(algorithm: text("keymanager.algorithm")))
            let trusted = try TrustStore(
                path: text("truststore.location"), password: text("truststore.password"))
            policy = try TLSPolicy(
                protocols: text("enabled.protocols").map { [$0] } ?? [], suites: [])
            server = .server(
                identity: keys, trusted: trusted,
                clients: text("client.auth").flatMap(ClientCertificates.init) ?? .required)
            client = .client(
                identity: keys, trusted: trusted,
                verifiesHostName: text("endpoint.identification.algorithm") != "")
        }
    }

    @Test func resultsAreThoseOfKafka() throws {
        let directory = FileManager.default.temporaryDirectory.appending(
            path: "martlet-stores-\(UUID())")
        defer { try? FileManager.default.removeItem(at: directory) }
        let cases = try Self.extractCases(to: directory)
        let recorded = try Self.results("verdicts").merging(Self.results("differences")) { $1 }
        #expect(cases.count == 236 && Set(cases.keys) == Set(recorded.keys))
        var sides: [Properties: Side] = [:]
        for properties in Set(cases.values.flatMap { [$0.server, $0.client] }) {
            sides[properties] = try? Side(properties)
        }
        for (name, test) in cases {
            let expected = try #require(recorded[name])
            guard let server = sides[test.server], let client = sides[test.client] else {
                #expect(expected["tool"] ?? expected["java"] == "unusable", "\(name)")
                continue
            }
            try check(name, client, server, test.host, expected)
        }
    }

    private func check(
        _ name: String, _ client: Side, _ server: Side, _ host: String, _ expected: Properties
    ) throws {
        func verdict(_ handshake: Handshake) -> String {
            handshake.error == nil ? "User:\(handshake.subjects.client ?? "ANONYMOUS")" : "rejected"
        }
        let listener = try server.policy.makeContext(server.server, identity: server.keys)
        let library = try ClientTLS(client.client, identity: client.keys, policy: client.policy)
        let node = try client.policy.makeContext(client.client, identity: client.keys)
        for handshake in [
            try Handshake(library, host: host, listener),
            try Handshake(node.clientHandler(host: host), listener.serverHandler()),
        ] {
            #expect(verdict(handshake) == expected["tool"] ?? expected["java"], "\(name)")
            guard handshake.error == nil, let subject = expected["server"] else { continue }
            #expect(handshake.subjects.server == subject, "\(name)")
        }
        // OpenSSL sends its certificate whichever authorities the server names.
        guard let forced = expected["openssl"] else { return }
        #expect(
            try verdict(Handshake(ClientTLS(client.client), host: host, listener)) == forced,
            "\(name)")
    }

    private static func results(_ name: String) throws -> [String: Properties] {
        let data = try Data(contentsOf: Repository.file("tests-clients/tls/\(name).json"))
        return try JSONDecoder().decode([String: Properties].self, from: data)
    }

    /// Extracts the stores, and returns the cases that `tls_cases.py` defines for them.
    private static func extractCases(to directory: URL) throws -> [String: Case] {
        let script = """
            import json, pathlib, runpy, shutil, sys
            tests, stores = map(pathlib.Path, sys.argv[1:])
            shutil.unpack_archive(tests / "tls/stores.tar.gz", stores)
            def values(side):
                return {key: value.encode().decode("unicode_escape") if isinstance(value, str)
                        else str(value) for key, value in side.properties(stores).items()}
            cases = runpy.run_path(str(tests / "support/tls_cases.py"))["CASES"]
            (stores / "cases.json").write_text(json.dumps({
                name: {"server": values(server), "client": values(client), "host": host}
                for name, (server, client, host) in cases.items()}))
            """
        let process = try Process.run(
            URL(filePath: "/usr/bin/env"),
            arguments: [
                "python3", "-c", script, Repository.file("tests-clients").path, directory.path,
            ])
        process.waitUntilExit()
        try #require(process.terminationStatus == 0)
        let data = try Data(contentsOf: directory.appending(path: "cases.json"))
        return try JSONDecoder().decode([String: Case].self, from: data)
    }
}
