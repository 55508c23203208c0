import BrokerCore
import BrokerMetrics
import Testing

@testable import MartletServer

/// Tests that a listener that stops accepting names the limit and its value.
@Suite struct ConnectionLimitEventTests {
    private func reached(_ change: (inout ConnectionLimits) -> Void) -> [String]? {
        var limits = ConnectionLimits()
        change(&limits)
        var counts = ConnectionCounts()
        _ = counts.accepted(from: "a", on: "IN", limits, nowNs: 0)
        let room = counts.room(on: "IN", limits, nowNs: 0)
        return counts.event(for: room, on: "IN", limits).map {
            NodeEvent.limit($0).words.fields.map(\.value)
        }
    }

    @Test func namesTheLimitThatApplies() {
        #expect(reached { $0.total = 2 } == nil)
        #expect(reached { $0.total = 1 } == ["max.connections", "1"])
        #expect(reached { $0.listenerTotal = 1 } == ["listener.name.in.max.connections", "1"])
        #expect(reached { $0.rate = 1 } == ["max.connection.creation.rate", "1"])
        #expect(
            reached { $0.listenerRate = 1 }
                == ["listener.name.in.max.connection.creation.rate", "1"])
    }
}
