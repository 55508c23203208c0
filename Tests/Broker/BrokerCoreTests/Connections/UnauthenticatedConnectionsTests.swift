import KafkaWire
import Testing

@testable import BrokerCore

@Suite struct UnauthenticatedConnectionsTests {
    @Test func evictsLongestIdleConnectionFirst() {
        var connections = UnauthenticatedConnections(capacity: 2)
        func at(_ ms: Int64) -> ClockReading { ClockReading(wallMs: 0, monotonicNs: ms) }
        let ids = (1...5).map { ConnectionID(UInt64($0)) }
        #expect(connections.add(ids[0], now: at(1)) == nil)
        #expect(connections.add(ids[1], now: at(2)) == nil)
        connections.recordProgress(of: ids[0], now: at(3))
        #expect(connections.add(ids[2], now: at(4)) == ids[1])
        // An authenticated connection no longer counts against the limit.
        connections.remove(ids[0])
        #expect(connections.add(ids[3], now: at(5)) == nil)
        #expect(connections.add(ids[4], now: at(6)) == ids[2])
    }
}
