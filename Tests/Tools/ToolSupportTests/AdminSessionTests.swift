import Foundation
import KafkaProtocol
import KafkaWire
import MartletClient
import Synchronization
import Testing
import ToolTestSupport

@testable import ToolSupport

/// Tests the errors shown when a cluster does not respond or sends invalid responses.
@Suite struct AdminSessionTests {
    private func topics(_ address: String, timeout: Int = 20_000) throws -> [String] {
        let cluster = try AdminSession(servers: address, [:], id: "test", timeout: timeout)
        defer { cluster.close() }
        return try cluster.call { try await $0.listTopics() }.map(\.name)
    }

    private func failure(_ address: String, timeout: Int = 20_000) -> String? {
        do {
            _ = try topics(address, timeout: timeout)
            return nil
        } catch { return error.cause }
    }

    @Test func theHighestCommonVersionIsUsed() throws {
        let used = Mutex<Set<Int16>>([])
        var versions = FakeBroker.versions()
        for index in versions.apiKeys.indices
        where versions.apiKeys[index].apiKey == APIKey.metadata.rawValue {
            versions.apiKeys[index].maxVersion = 9
        }
        let broker = try FakeBroker { [versions] request in
            guard request.key == .metadata else { return try request.respond(versions) }
            used.withLock { _ = $0.insert(request.version) }
            return try request.respond(
                MetadataResponse(topics: [.init(name: "t", partitions: [])]))
        }
        defer { broker.stop() }
        #expect(try topics(broker.address) == ["t"])
        #expect(used.withLock { $0 } == [9])
    }

    @Test func fallsBackToOlderApiVersionsRequest() throws {
        let broker = try FakeBroker { request in
            guard request.key == .apiVersions else {
                return try request.respond(MetadataResponse(topics: [.init(name: "t")]))
            }
            if request.version > 0 {
                let refusal = ApiVersionsResponse(errorCode: KafkaError.unsupportedVersion.rawValue)
                return try request.respond(refusal, version: 0)
            }
            return try request.respond(FakeBroker.versions([.apiVersions, .metadata]))
        }
        defer { broker.stop() }
        #expect(try topics(broker.address) == ["t"])
        let cluster = try AdminSession(servers: broker.address, [:], id: "test")
        defer { cluster.close() }
        let error = #expect(throws: ClientError.self) {
            try cluster.call { try await $0.describeACLs(AccessRule()) }
        }
        guard case .unsupportedRequest(.describeAcls, _)? = error else {
            Issue.record("\(String(describing: error))")
            return
        }
    }

    @Test func reportsRefusedConnection() throws {
        // Uses a port that was just released.
        let gone = try FakeBroker { _ in nil }
        gone.stop()
        let refused = failure(gone.address)
        #expect(refused?.contains(gone.address) == true)
        #expect(refused?.contains("a Kafka node is running") == true)
    }

    @Test func suggestsSaslIfNodeClosesConnection() {
        let reason = "broker 1: the broker closed the connection"
        for error in [ClientError.disconnected(reason), .timedOut("Metadata; \(reason)")] {
            #expect(error.cause.contains("may require SASL. Check that security.protocol"))
        }
    }

    @Test func suggestsPlaintextIfNodeClosesConnectionDuringHandshake() {
        let error = ClientError.disconnected(
            "broker 1: the peer closed the connection during the TLS handshake")
        #expect(error.cause.contains("may not use TLS. Check that security.protocol"))
    }

    @Test func reportsNonKafkaResponses() throws {
        let closing = try FakeBroker { _ in nil }
        defer { closing.stop() }
        #expect(failure(closing.address)?.contains("closed the connection") == true)
        let wrong = try FakeBroker { request in
            var answer = try request.respond(FakeBroker.versions())
            answer[3] &+= 1
            return answer
        }
        defer { wrong.stop() }
        #expect(failure(wrong.address)?.contains("matches no request") == true)
        let empty = try FakeBroker { _ in [] }
        defer { empty.stop() }
        #expect(failure(empty.address)?.contains("size of 0 bytes") == true)
    }

    @Test func timesOutUnansweredRequests() throws {
        let release = DispatchSemaphore(value: 0)
        let broker = try FakeBroker { request in
            guard request.key == .apiVersions else {
                release.wait()
                release.signal()
                return nil
            }
            return try request.respond(FakeBroker.versions())
        }
        defer {
            release.signal()
            broker.stop()
        }
        #expect(failure(broker.address, timeout: 2000)?.hasPrefix("Timed out: Metadata") == true)
    }

    @Test func reportsUnreachableBroker() throws {
        let gone = try FakeBroker { _ in nil }
        gone.stop()
        let broker = try FakeBroker.cluster([]) { _ in nil }
        defer { broker.stop() }
        let two = try FakeBroker { [port = broker.port] request in
            guard request.key == .metadata else {
                return try request.respond(FakeBroker.versions())
            }
            return try request.respond(
                MetadataResponse(
                    brokers: [
                        .init(nodeID: 1, host: "127.0.0.1", port: Int32(port)),
                        .init(nodeID: 2, host: "127.0.0.1", port: Int32(gone.port)),
                    ], controllerID: 1))
        }
        defer { two.stop() }
        let cluster = try AdminSession(servers: two.address, [:], id: "test")
        defer { cluster.close() }
        let error = #expect(throws: ClientError.self) {
            try cluster.call { try await $0.apiVersions(of: BrokerID(2)) }
        }
        #expect(error?.isTransient == true)
    }
}
