import ConnectCore
import ConnectWorkerCore
import Foundation
import MartletTesting
import Synchronization
import TestSupport
import Testing

@testable import MartletConnect

/// A sink whose connection check waits until the test opens a gate, and then reveals its password.
private struct SlowSink: SinkConnector {
    static let className = "org.example.SlowSinkConnector"
    struct Settings: ConnectorSettings { var password: String? }

    static let gate = PauseGate(isPaused: true)
    static let isWaiting = Atomic(false)

    static func checkConnection(_ settings: Settings) async -> [(key: String, error: String)] {
        guard let password = settings.password else { return [] }
        isWaiting.store(true, ordering: .sequentiallyConsistent)
        await gate.pass()
        return [(key: "connector.class", error: "the password \(password) is wrong")]
    }

    init(_ settings: Settings, _ task: TaskContext) {}
    func write(_ records: [SinkRecord]) {}
}

@Suite struct ValidationTests {
    @Test func timesOutOnACheckThatIgnoresCancellation() async {
        let gate = PauseGate(isPaused: true)
        let errors = await ConnectionCheck.run(timeout: .milliseconds(1)) {
            await unlessCancelled { await gate.pass() }
            return []
        }
        gate.set(isPaused: false)
        #expect(errors.map { $0.error.contains("did not respond") } == [true])
    }

    @Test(.martlet) func aSlowCheckDelaysNoOtherRequest() async throws {
        let martlet = try #require(Martlet.current)
        let offsets = URL.temporaryDirectory.appending(path: "offsets-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: offsets) }
        let worker = try await StandaloneWorker.start(
            properties: [
                "bootstrap.servers": martlet.bootstrap, "key.converter": "Json",
                "value.converter": "Json", "offset.storage.file.filename": offsets.path,
            ], connectors: [ConnectorPlugin(sink: SlowSink.self)], hasAPI: false)
        @Sendable func put(_ name: String, password: String? = nil) async throws -> Int {
            var config: [String: String?] = ["connector.class": "SlowSink", "topics": "t"]
            if let password { config["password"] = password }
            let request = ConnectAPI.Request(name: name, config: config, target: .stopped)
            return try await worker.api.put(request, replaces: false).status
        }
        let slow = Task { try await put("slow", password: "hunter2") }
        try await eventually { SlowSink.isWaiting.load(ordering: .sequentiallyConsistent) }
        #expect(try await put("fast") == 201)
        SlowSink.gate.set(isPaused: false)
        let error = await #expect(throws: APIError.self) { try await slow.value }
        #expect(error?.message.contains("the password [hidden] is wrong") == true)
        await worker.stop()
    }

    private func connector(_ text: String) throws -> ConnectAPI.Request {
        let file = URL.temporaryDirectory.appending(path: "connector-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: file) }
        try text.write(to: file, atomically: true, encoding: .utf8)
        return try ConnectorFile.connector(file.path)
    }

    @Test(arguments: [
        "// orders\n{\"name\": \"c\", \"config\": {\"url\": \"http://x/#y\"}}",
        "```json\r\n{\"name\": \"c\",\r\n  // the shop\r\n\"url\": \"http://x/#y\"}\r\n```\r\n",
        "# orders\n\n{\"name\": \"c\", \"url\": \"http://x/#y\"}",
        "# orders\nname=c\nglob=a,\\\n  /*.txt\nurl=http://x/#y",
    ])
    func readsConnectorFilesWithComments(text: String) throws {
        let request = try connector(text)
        #expect(request.name == "c" && request.config["url"] == "http://x/#y")
    }

    @Test func namesTheLineOfABlockComment() {
        let error = #expect(throws: RunFailure.self) { try connector("\n/* orders */\n{}") }
        #expect(error?.trace.contains("line 2: /* comments") == true)
    }
}
