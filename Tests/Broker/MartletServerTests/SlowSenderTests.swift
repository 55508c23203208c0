import BrokerCore
import Testing

@testable import MartletServer

/// Tests which requests overtake a slow one when memory is exhausted.
@Suite struct SlowSenderTests {
    private static let size = 1 << 20
    private var budget = MemoryBudget(limit: 16 * size)
    private var now: Int64 = 0

    /// Connection 1 is favoured, and 2 waits.
    init() {
        _ = budget.holds(ConnectionID(100), budget.limit - 1, now: 0)
        _ = receive(1) + receive(2)
    }

    private mutating func receive(
        _ id: UInt64, of size: Int = Self.size, upTo received: Int = 70_000, isFast: Bool = false
    ) -> [MemoryBudget.Order] {
        let frame = MemoryBudget.Frame(
            number: 0, size: size, received: received, isFromFastSender: isFast)
        return budget.holds(ConnectionID(id), 1 << 17, receiving: frame, now: now)
    }

    /// Lets a second pass, in which the favoured connection makes progress.
    private mutating func tick() -> [MemoryBudget.Order] {
        now += 1_000_000_000
        return receive(1, upTo: 70_000 + Int(now / 200_000)) + budget.check(now: now)
    }

    @Test mutating func progressWithoutGrowthKeepsTheConnection() {
        for _ in 0..<10 { #expect(tick() == []) }
        #expect(budget.blockedCount == 1)
    }

    @Test mutating func stalledSendersAreClosedTogether() {
        budget = MemoryBudget(limit: 4 << 17)
        #expect((1...5).flatMap { receive($0) } == [.pause(ConnectionID(5))])
        now = 6_000_000_000
        #expect(receive(2, upTo: 80_000) == [])
        #expect(budget.check(now: now) == [1, 3, 4].map { .close(ConnectionID($0)) })
    }

    @Test mutating func fastSendersAndSmallerRequestsOvertake() {
        #expect(receive(3, of: Self.size / 2) == [.pause(ConnectionID(3))])
        #expect(receive(4, isFast: true) == [.pause(ConnectionID(4))])
        #expect(tick() == [.resume(ConnectionID(4)), .resume(ConnectionID(3))])
    }

    @Test mutating func newRequestsOvertakeWithinHalfOfTheReserve() {
        _ = tick()
        #expect(receive(3) + receive(4) == [])
        #expect(receive(5) == [.pause(ConnectionID(5))])
        #expect(receive(6, isFast: true) + receive(7, isFast: true) == [])
        #expect(receive(8, isFast: true) == [.pause(ConnectionID(8))])
        #expect(budget.holds(ConnectionID(6), 0, now: now) == [.resume(ConnectionID(8))])
    }

    @Test mutating func slowOvertakerIsClosedOnlyIfAnotherWaits() {
        _ = tick()
        #expect(receive(3, of: 8 * Self.size) == [])
        for _ in 0..<6 { #expect(tick() == []) }
        #expect(receive(4) == [.pause(ConnectionID(4))])
        #expect(tick() == [.close(ConnectionID(3))])
        #expect(budget.holds(ConnectionID(3), 0, now: now) == [.resume(ConnectionID(4))])
    }
}
