import KafkaWire
import Testing

@testable import KafkaReplication

/// Tests when a follower that is always several fetches behind counts as caught up.
@Suite struct FollowerLagTests {
    /// Returns whether it does after a minute in which the leader gets one record in each ms.
    private func isCaughtUp(lagMs: Int64, isInSync: Bool) -> Bool {
        var follower = FollowerState(BrokerID(2))
        for now in stride(from: Int64(0), through: 60_000, by: 10) {
            let fetch = FollowerFetch(
                broker: follower.broker, brokerEpoch: 1, offset: Offset(max(0, now - lagMs)),
                logStartOffset: .zero)
            follower.fetched(fetch, leaderEnd: Offset(now), isInSync: isInSync, now: now)
        }
        return follower.isCaughtUp(leaderEnd: Offset(60_000), now: 60_000, maxLagMs: 30_000)
    }

    @Test func aMemberStaysUnlessItLagsByTheLimit() {
        #expect(isCaughtUp(lagMs: 2000, isInSync: true))
        #expect(!isCaughtUp(lagMs: 31_000, isInSync: true))
    }

    @Test func anotherFollowerMustBeWithinOneFetch() {
        #expect(!isCaughtUp(lagMs: 2000, isInSync: false))
        #expect(isCaughtUp(lagMs: 10, isInSync: false))
    }
}
