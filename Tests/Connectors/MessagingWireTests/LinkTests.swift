import Testing

@testable import MessagingWire

@Suite struct LinkTests {
    private func transfer(
        _ id: UInt32?, hasMore: Bool = false, isAborted: Bool = false
    ) -> Performative.Transfer {
        var transfer = Performative.Transfer(handle: 0, delivery: id, tag: [], isSettled: false)
        transfer.hasMore = hasMore
        transfer.isAborted = isAborted
        return transfer
    }

    private func credit(_ flow: Performative?) -> UInt32? {
        if case .flow(let flow)? = flow { flow.link?.credit } else { nil }
    }

    @Test func reassemblesMultiFrameMessages() throws {
        var link = IncomingLink(
            handle: 0, limit: 10, deliveryCount: 5, nextIncoming: 1, messageLimit: 4)
        #expect(credit(link.moreCredit()) == 10)
        #expect(try link.receive(transfer(3, hasMore: true), [1, 2]) == nil)
        #expect(try link.receive(transfer(nil), [3, 4])?.bytes == [1, 2, 3, 4])
        #expect(try link.receive(transfer(4, hasMore: true), [1]) == nil)
        #expect(try link.receive(transfer(4, isAborted: true), []) == nil)
        #expect(link.state.link?.deliveryCount == 7 && link.state.nextIncoming == 5)
        #expect(throws: AMQPError.self) { try link.receive(transfer(5), [1, 2, 3, 4, 5]) }
    }

    @Test func grantsCreditForSettledMessages() throws {
        var link = IncomingLink(handle: 0, limit: 8, deliveryCount: 0, nextIncoming: 0)
        #expect(credit(link.moreCredit()) == 8)
        for id in 0..<8 { _ = try link.receive(transfer(UInt32(id)), []) }
        #expect(link.moreCredit() == nil)
        link.settle(1)
        #expect(link.moreCredit() == nil, "one settled message does not trigger a flow frame")
        link.settle(1)
        #expect(credit(link.moreCredit()) == 2)
        link.settle(6)
        #expect(credit(link.moreCredit()) == 8)
    }

    @Test func senderWaitsForCreditAndWindow() {
        var link = OutgoingLink(
            handle: 0, frameLimit: 512, answering: .init(nextOutgoing: 0, incomingWindow: 2))
        #expect(!link.hasRoom)
        var flow = Performative.Flow(nextIncoming: 0, incomingWindow: 2, nextOutgoing: 0)
        flow.link = .init(handle: 0, deliveryCount: 0, credit: 2)
        link.update(flow)
        #expect(link.hasRoom)
        #expect(link.begin(Array(repeating: 7, count: 600)) == 0)
        // The message needs three frames, but the server's window allows only two.
        #expect(link.frames().map(\.payload.count) == [256, 256])
        #expect(!link.hasRoom && link.frames().isEmpty)
        flow = Performative.Flow(nextIncoming: 1, incomingWindow: 2, nextOutgoing: 0)
        flow.link = .init(handle: 0, deliveryCount: 0, credit: 2)
        link.update(flow)
        let last = link.frames()
        #expect(last.map(\.payload.count) == [88])
        guard case .transfer(let transfer)? = last.first?.performative else {
            Issue.record("no transfer")
            return
        }
        #expect(!transfer.hasMore && !link.hasRoom)
        link.update(.init(nextIncoming: 3, incomingWindow: 9, nextOutgoing: 0, link: flow.link))
        #expect(link.hasRoom)
    }
}
