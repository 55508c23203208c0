import KafkaWire
import Testing

@testable import KafkaReplication

@Suite struct TicketSetTests {
    @Test(arguments: [1, 2, 3, 9] as [UInt64]) func behavesLikeASortedSet(tickets: UInt64) {
        var random = SplitMix64(seed: tickets)
        var set = TicketSet()
        var model: Set<UInt64> = []
        for _ in 0..<2000 {
            let number = random.next() % tickets
            switch random.next() % 16 {
            case 0:
                #expect(set.takeAll().map(\.request) == model.sorted())
                model = []
            case 1..<7:
                set.remove(WaitTicket(loop: 0, request: number))
                model.remove(number)
            default:
                set.insert(WaitTicket(loop: 0, request: number))
                model.insert(number)
            }
            #expect(set.count == model.count && set.isEmpty == model.isEmpty)
        }
    }
}
