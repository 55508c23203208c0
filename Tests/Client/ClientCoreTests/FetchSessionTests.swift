import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests closing fetch sessions when consumption ends, and resetting offsets by duration.
@Suite struct FetchSessionTests {
    private let cluster = ScriptedCluster()
    private let ids = [0, 1].map { TopicPartition(topic: "t", partition: $0) }

    /// The last fetch request that each broker received, and the open sessions.
    private final class Fetches {
        var last: [Int32: FetchRequest] = [:]
        var sessions: Set<Int32> = []
    }
    private let fetches = Fetches()

    init() {
        cluster.serveConsumers()
        cluster.add("t", leaders: [0, 1])
        cluster.on(FetchRequest.self) { [fetches] request, call in
            fetches.last[call.node] = request
            guard call.version >= 7 else { return FetchResponse() }
            guard request.sessionEpoch >= 0 else {
                fetches.sessions.remove(request.sessionID)
                return FetchResponse()
            }
            fetches.sessions.insert(100 + call.node)
            return FetchResponse(sessionID: 100 + call.node)
        }
    }

    private func leave(_ driver: ConsumerDriver) throws -> Duration {
        let began = driver.now
        driver.core.leave(now: driver.now)
        try driver.run { driver.outputs.contains { if case .left = $0 { true } else { false } } }
        let took = driver.now - began
        try driver.run(for: .seconds(3)) { false }
        #expect(driver.outputs.count { if case .left = $0 { true } else { false } } == 1)
        return took
    }

    @Test(arguments: [false, true]) func closesSessionsWhenConsumerStopsReading(isMember: Bool)
        throws
    {
        let driver = ConsumerDriver(cluster) { if isMember { $0.group = GroupSettings(id: "g") } }
        if isMember {
            try driver.core.subscribe(.topics(["t"]), now: driver.now)
        } else {
            try driver.core.assign(ids, now: driver.now)
        }
        try driver.run { fetches.sessions == [100, 101] && cluster.count(.fetch) > 4 }
        let took = try leave(driver)
        #expect(fetches.sessions.isEmpty && took < .milliseconds(200))
        for node in [Int32(0), 1] {
            #expect(fetches.last[node]?.sessionEpoch == -1 && fetches.last[node]?.topics == [])
        }
        // Nothing more is fetched.
        #expect(fetches.last.values.allSatisfy { $0.sessionID >= 100 })
    }

    @Test func closeDoesNotWaitForUnreachableBroker() throws {
        let driver = ConsumerDriver(cluster)
        try driver.core.assign(ids, now: driver.now)
        try driver.run { fetches.sessions == [100, 101] }
        cluster.on(FetchRequest.self) { _, _ in nil }
        driver.drop(1)
        driver.unreachable = [1]
        try driver.run(for: .milliseconds(100)) { false }
        #expect(try leave(driver) <= .milliseconds(1_100))
    }

    @Test func fetchesWithoutSessionFromOldBrokers() throws {
        cluster.limits[.fetch] = 6
        let driver = ConsumerDriver(cluster)
        try driver.core.assign(ids, now: driver.now)
        try driver.run { cluster.count(.fetch) > 4 }
        #expect(try leave(driver) < .milliseconds(50))
    }

    // MARK: Start position

    /// The consumer reads records younger than the reset duration, even if they are produced later
    /// (KIP-1106).
    @Test func resetsOffsetByDuration() throws {
        var asked: [Int64] = []
        var offset: Int64 = -1
        cluster.on(ListOffsetsRequest.self) { request, _ in
            ListOffsetsResponse(
                topics: request.topics.map { topic in
                    .init(
                        name: topic.name,
                        partitions: topic.partitions.map {
                            asked.append($0.timestamp)
                            return .init(partitionIndex: $0.partitionIndex, offset: offset)
                        })
                })
        }
        let driver = ConsumerDriver(cluster) { $0.offsetResetAge = .seconds(3_600) }
        let now: Int64 = 1_700_000_000_000
        try driver.core.assign([ids[0]], now: driver.now)
        _ = driver.core.takeStatistics(now: driver.now, timestamp: now)
        try driver.run(for: .seconds(10)) { asked.count > 2 }
        let passed = driver.now.nanoseconds / 1_000_000
        let last = try #require(asked.last)
        #expect((now - 3_600_000...now - 3_600_000 + passed).contains(last))
        #expect(asked == asked.sorted() && Set(asked).count > 1)
        #expect(try driver.core.position(ids[0]) == nil)
        offset = 7
        try driver.run { try driver.core.position(ids[0]) != nil }
        #expect(try driver.core.position(ids[0]) == Offset(7))
    }
}
