import ConnectWorkerCore
import Testing

/// Tests the count that reveals restart loops.
@Suite struct RecentExitsTests {
    @Test func anExitCountsForTenMinutes() {
        var exits = RecentExits()
        exits.record(at: 0)
        exits.record(at: 5)
        #expect(exits.count(at: 599_999) == 2)
        #expect(exits.count(at: 600_000) == 1)
    }

    @Test(arguments: [RecentExits.limit, RecentExits.limit + 1])
    func remembersALimitedNumber(count: Int) {
        var exits = RecentExits()
        for _ in 0..<count { exits.record(at: 0) }
        #expect(exits.count(at: 0) == RecentExits.limit)
    }
}
