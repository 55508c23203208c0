import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests the quota on partition creations and deletions (KIP-599).
@Suite struct MutationQuotaTests {
    private var node: TestNode
    private var client: TestClient

    init() throws {
        node = try TestNode()
        client = node.connect()
        try client.setQuota("controller_mutation_rate", to: 1)
    }

    private func create(
        _ name: String, _ partitions: Int32, version: Int16? = nil
    ) throws -> (error: KafkaError, throttleMs: Int32) {
        let response = try client.call(
            CreateTopicsRequest(topics: [
                .init(name: name, numPartitions: partitions, replicationFactor: 1)
            ]), version: version)
        return (
            KafkaError(rawValue: response.topics[0].errorCode) ?? .unknownServerError,
            response.throttleTimeMs
        )
    }

    @Test func throttlesClientOverQuota() throws {
        // The first request is accepted regardless of its size and uses up the initial burst.
        #expect(try create("a", 40).error == .none)
        let rejected = try create("b", 1)
        #expect(rejected.error == .throttlingQuotaExceeded && rejected.throttleMs > 0)
        #expect(node.view.image.topics["b"] == nil)
        let deleted = try client.call(DeleteTopicsRequest(topics: [.init(name: "a")]))
        #expect(deleted.responses.map(\.errorCode) == [KafkaError.throttlingQuotaExceeded.rawValue])
        let more = try client.call(
            CreatePartitionsRequest(topics: [.init(name: "a", count: 41, assignments: nil)]))
        #expect(more.results.map(\.errorCode) == [KafkaError.throttlingQuotaExceeded.rawValue])

        node.clock.advance(ms: 60_000)
        #expect(try create("b", 1).error == .none)
    }

    /// Only a rejected request is throttled, until the use beyond eleven seconds' worth is repaid.
    @Test(arguments: [(0.25, 149_000), (2, 9000), (2.5, 5000)] as [(Double, Int32)])
    func throttleTimeFollowsRate(_ rate: Double, _ expectedMs: Int32) throws {
        try client.setQuota("controller_mutation_rate", to: rate)
        #expect(try create("a", 40).throttleMs == 0)
        #expect(try create("b", 1).throttleMs == expectedMs)
    }

    @Test(arguments: ["controller.quota", "quota"])
    mutating func burstFollowsOnlyTheControllersWindows(prefix: String) throws {
        node = try TestNode {
            $0.staticConfigs["\(prefix).window.num"] = "10"
            $0.staticConfigs["\(prefix).window.size.seconds"] = "200"
        }
        client = node.connect()
        try client.setQuota("controller_mutation_rate", to: 0.015)
        let errors = try ["a", "b", "c", "d"].map { try create($0, 11).error }
        // The burst is 30 partitions, or else a sixth of one.
        #expect(errors.count { $0 == .none } == (prefix == "quota" ? 1 : 3))
        #expect(errors.last == .throttlingQuotaExceeded)
    }

    /// Older clients do not know the error code, so they only get a throttle time.
    @Test func olderClientsAreOnlyThrottled() throws {
        #expect(try create("a", 40, version: 5).error == .none)
        let next = try create("b", 1, version: 5)
        #expect(next.error == .none && next.throttleMs > 0)
    }
}
