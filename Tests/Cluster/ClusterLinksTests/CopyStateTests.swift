import KafkaText
import Testing

@testable import ClusterLinks

@Suite struct CopyStateTests {
    private static let source = SourceCluster.Leader(
        address: HostPort(host: "east", port: 9092), epoch: 3, topicID: .zero)
    private static let events: [CopyState.Event] = [
        .routed(source), .suspended, .diverged, .comparisonStarted, .matched(isAligning: false),
        .matched(isAligning: true), .cutStarted, .unsettled, .stopped,
    ]

    /// Returns the states that `events` can lead to.
    private func reachable(from start: CopyState, by events: [CopyState.Event]) -> [CopyState] {
        var found = [start]
        var unvisited = [start]
        while let state = unvisited.popLast() {
            for next in events.compactMap(state.after) where !found.contains(next) {
                found.append(next)
                unvisited.append(next)
            }
        }
        return found
    }

    @Test func aDivergedLogFetchesOnlyAfterAMatch() throws {
        let fetching = CopyState.ready(.fetch, Self.source)
        let diverged = try #require(fetching.after(.diverged))
        let others = Self.events.filter { $0 != .matched(isAligning: false) }
        #expect(!reachable(from: diverged, by: others).contains(fetching))
        #expect(reachable(from: diverged, by: Self.events).contains(fetching))
    }

    @Test func aCutStartsInAComparisonAndIsFollowedByAnother() {
        for state in reachable(from: .routing(.fetch), by: Self.events) {
            let isComparing = state == .comparing(state.source)
            #expect((state.after(.cutStarted) != nil) == isComparing, "\(state)")
        }
        let cutting = CopyState.cutting(Self.source)
        #expect(cutting.after(.matched(isAligning: false)) == nil)
        #expect(cutting.after(.unsettled) == .ready(.comparison, Self.source))
    }

    @Test func onlyARestartEndsAStop() {
        let stopped = CopyState.stopped(during: .fetch)
        #expect(reachable(from: stopped, by: Self.events) == [stopped])
        #expect(stopped.after(.restarted(.comparison)) == .routing(.comparison))
    }

    @Test func aLeaderThatIsWithdrawnDuringAComparisonIsNotUsed() {
        let comparing = CopyState.comparing(Self.source).after(.suspended)
        #expect(comparing?.after(.matched(isAligning: false)) == .routing(.fetch))
    }
}
