import KafkaProtocol
import KafkaWire
import SharePartitions
import Testing

@Suite struct SessionTests {
    private let key = ShareSessions.Key(group: "a:b", member: "m")

    private func entries(_ partitions: some Sequence<Int32>) -> [ShareSessions.Entry] {
        partitions.map { .init(TopicIDPartition(.zero, $0), wasKnown: true) }
    }

    private func code(_ body: () throws -> Void) -> KafkaError {
        do { try body() } catch { return (error as? ShareError)?.code ?? .unknownServerError }
        return .none
    }

    @Test func wrongEpochLeavesTheSessionUnchanged() throws {
        var sessions = ShareSessions(capacity: 1)
        #expect(code { _ = try sessions.acknowledge(key, epoch: -1) } == .shareSessionNotFound)
        _ = try sessions.open(key, partitions: [], loop: 0, connection: 1)
        for epoch: Int32 in [0, 2, -2] {
            #expect(
                code { _ = try sessions.acknowledge(key, epoch: epoch) }
                    == .invalidShareSessionEpoch)
        }
        _ = try sessions.acknowledge(key, epoch: 1)
        _ = try sessions.fetch(key, epoch: 2, adding: [], forgetting: [])
    }

    /// KAFKA-19950
    @Test func replacedSessionSurvivesItsOldConnection() throws {
        var sessions = ShareSessions(capacity: 1)
        let first = try sessions.open(key, partitions: entries(0...1), loop: 0, connection: 1)
        let second = try sessions.open(key, partitions: entries([1]), loop: 1, connection: 1)
        #expect(second.member == first.member && second.removed.map(\.partition) == [0])
        let old = sessions.disconnect(key, loop: 0, connection: 1)
        let new = sessions.disconnect(key, loop: 1, connection: 1)
        #expect(old == nil && new == first.member && sessions.count == 0)
    }

    @Test func rotatesPartitionsAndReportsOnlyNewOnes() throws {
        var sessions = ShareSessions(capacity: 1)
        _ = try sessions.open(key, partitions: entries(0...2), loop: 0, connection: 1)
        let step = try sessions.fetch(
            key, epoch: 1, adding: entries(2...3), forgetting: [TopicIDPartition(.zero, 0)])
        #expect(step.partitions.map(\.id.partition) == [2, 3, 1])
        #expect(step.partitions.map(\.mustReport) == [false, true, false])
    }

    @Test func limitsSessionsAndTheirPartitions() throws {
        var sessions = ShareSessions(capacity: 1)
        let limit = Int32(ShareSessions.maxPartitions)
        _ = try sessions.open(key, partitions: entries(0..<limit), loop: 0, connection: 1)
        let beyond = code {
            _ = try sessions.fetch(key, epoch: 1, adding: entries([limit]), forgetting: [])
        }
        let other = ShareSessions.Key(group: "a:b", member: "n")
        let full = code { _ = try sessions.open(other, partitions: [], loop: 0, connection: 1) }
        #expect(beyond == .invalidRequest && full == .shareSessionLimitReached)
    }
}
