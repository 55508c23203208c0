import Testing

@testable import BrokerCore

@Suite struct NewcomersTests {
    @Test func theSilentGoFirst() {
        var newcomers = Newcomers(room: 2)
        func at(_ ms: Int64) -> ClockReading { ClockReading(wallMs: 0, monotonicNs: ms) }
        let ids = (1...5).map { ConnectionID(UInt64($0)) }
        #expect(newcomers.came(ids[0], now: at(1)) == nil)
        #expect(newcomers.came(ids[1], now: at(2)) == nil)
        newcomers.wentOn(ids[0], now: at(3))
        #expect(newcomers.came(ids[2], now: at(4)) == ids[1])
        // An authenticated connection no longer counts against the limit.
        newcomers.left(ids[0])
        #expect(newcomers.came(ids[3], now: at(5)) == nil)
        #expect(newcomers.came(ids[4], now: at(6)) == ids[2])
    }
}
