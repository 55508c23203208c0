import Foundation
import FoundationNetworking
import Logging
import MartletClient
import MartletHTTPServer
import MartletTesting
import TestSupport
import Testing

@testable import RegistryService

/// A registry that listens on a port.
private final class RunningRegistry: Sendable {
    private let responder: RegistryResponder
    private let listener: HTTPListener

    init(_ bootstrap: String) throws {
        let log = Logger(label: "registry") { _ in SwiftLogNoOpLogHandler() }
        let network = NetworkSettings(bootstrap: try BrokerAddress.list(bootstrap))
        var settings = RegistrySettings(network: network)
        // Registries that fence each other need many attempts on a busy machine.
        settings.startTimeout = .seconds(600)
        settings.writeTimeout = .seconds(600)
        responder = RegistryResponder(settings, logger: log)
        listener = try HTTPListener(host: "127.0.0.1", port: 0, responder, logger: log) { _, _ in }
    }

    /// Sends a request and returns the response's status and body.
    func call(_ line: String, _ body: String? = nil) async throws -> (status: Int, body: String) {
        let words = line.split(separator: " ")
        let url = try #require(URL(string: "http://127.0.0.1:\(listener.port)\(words[1])"))
        var request = URLRequest(url: url, timeoutInterval: 600)
        request.httpMethod = String(words[0])
        request.httpBody = body.map { Data($0.utf8) }
        let (data, response) = try await URLSession.shared.data(for: request)
        let status = (response as? HTTPURLResponse)?.statusCode ?? 0
        return (status, String(decoding: data, as: UTF8.self))
    }

    func register(_ type: String, under subject: String) async throws -> Int {
        let text = #"{\"type\":\"fixed\",\"name\":\"\#(type)\",\"size\":1}"#
        let reply = try await call("POST /subjects/\(subject)/versions", #"{"schema":"\#(text)"}"#)
        #expect(reply.status == 200, "\(reply.body)")
        let id = reply.body.firstMatch(of: /"id":(\d+)/).flatMap { Int($0.output.1) }
        return try #require(id)
    }

    /// Waits until the registry has `count` subjects. It sees the changes of other registries with
    /// a delay.
    func waitForSubjects(_ count: Int) async throws {
        try await eventually("\(count) subjects") {
            try await call("GET /subjects").body.components(separatedBy: ",").count == count
        }
    }

    func close() async throws {
        try listener.close()
        await responder.close()
    }
}

@Suite struct RegistryServiceTests {
    @Test(.martlet) func schemasSurviveRestart() async throws {
        let martlet = try #require(Martlet.current)
        var registry = try RunningRegistry(martlet.bootstrap)
        #expect(try await registry.register("A", under: "s%2F1") == 1)
        #expect(try await registry.call("GET /subjects").body == #"["s/1"]"#)
        let metadata = try await registry.call("GET /v1/metadata/id").body
        #expect(metadata.contains(/"kafka-cluster":"[\w-]{22}"/), "\(metadata)")
        try await registry.close()
        registry = try RunningRegistry(martlet.bootstrap)
        #expect(try await registry.call("GET /subjects/s%2F1/versions").body == "[1]")
        #expect(try await registry.register("B", under: "t") == 2)
        let rejection = try await registry.call("GET /subjects/u/versions")
        #expect(rejection.status == 404 && rejection.body.contains("40401"))
        let tooLarge = try await registry.call(
            "POST /subjects/u/versions", String(repeating: " ", count: 9 << 20))
        #expect(tooLarge.status == 413)
        try await registry.close()
        let admin = try Admin(bootstrap: martlet.bootstrap)
        let topic = ConfigResource(.topic, "_schemas")
        let configs = try #require(try await admin.describeConfigs([topic])[topic]).get()
        #expect(configs.first { $0.name == "cleanup.policy" }?.value == "compact")
        await admin.close()
    }

    /// Each id maps to one schema, regardless of which registry assigned it.
    @Test(.martlet) func concurrentRegistriesAssignUniqueIDs() async throws {
        let martlet = try #require(Martlet.current)
        let registries = [
            try RunningRegistry(martlet.bootstrap), try RunningRegistry(martlet.bootstrap),
        ]
        let ids = try await withThrowingTaskGroup(of: (String, Int).self) { group in
            for index in 0..<40 {
                // Every second schema is registered at both.
                let type = "T\(index / 4 * 2 + index % 2)"
                let registry = registries[index / 2 % 2]
                group.addTask { (type, try await registry.register(type, under: "s\(index)")) }
            }
            return try await group.reduce(into: [:]) { ids, pair in
                ids[pair.0, default: Set<Int>()].insert(pair.1)
            }
        }
        #expect(ids.count == 20)
        #expect(ids.values.allSatisfy { $0.count == 1 }, "\(ids)")
        #expect(Set(ids.values.joined()) == Set(1...20))
        for registry in registries { try await registry.waitForSubjects(40) }
        let schemas = try await registries[0].call("GET /schemas").body
        #expect(try await registries[1].call("GET /schemas").body == schemas)
        for registry in registries { try await registry.close() }
    }

    @Test(.martlet) func aCancelledLoadIsNotServed() async throws {
        let bootstrap = try #require(Martlet.current).bootstrap
        let producer = try Producer(bootstrap: bootstrap)
        _ = try await producer.send("", key: "unread", to: "_schemas")
        try await producer.close()
        // The topic is not compacted, which the registry logs just before it reads.
        let lines = LogLines { line in
            if line.contains("Set it to compact") { withUnsafeCurrentTask { $0?.cancel() } }
        }
        let network = NetworkSettings(bootstrap: try BrokerAddress.list(bootstrap))
        let registry = RegistryLog(RegistrySettings(network: network), lines.logger)
        await Task { await registry.run() }.value
        #expect(registry.position == 0)
        #expect(await !registry.isReady(within: .zero))
    }

    @Test func recognizesRegistryPaths() {
        for path in ["/subjects", "/schemas/ids/1", "/config/", "/v1/metadata/id", "/contexts"] {
            #expect(RegistryResponder.owns(path), "\(path)")
        }
        for path in ["/", "/topics", "/v3/clusters", "/v1/x", "/consumers/subjects"] {
            #expect(!RegistryResponder.owns(path), "\(path)")
        }
    }
}
