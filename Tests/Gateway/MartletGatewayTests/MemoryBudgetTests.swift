import Hummingbird
import RESTCore
import TestSupport
import Testing

@testable import MartletGateway

@Suite(.timeLimit(.minutes(2))) struct MemoryBudgetTests {
    private let budget = MemoryBudget(limit: 100, timeout: .seconds(600))

    private func reserve(_ bytes: Int) async throws -> MemoryBudget.Reservation {
        let reservation = budget.reservation(exemptBytes: 0)
        try await reservation.grow(to: bytes)
        return reservation
    }

    private func waitForWaiters(_ count: Int) async throws {
        try await eventually("\(count) waiters") { budget.waiterCount >= count }
    }

    @Test func onlyOneReservationExceedsTheLimit() async throws {
        let full = try await reserve(100)
        let overdrawn = try await reserve(1)
        async let third = reserve(50)
        try await waitForWaiters(1)
        // It can finish its body although the budget is exhausted.
        try await overdrawn.grow(to: 500)
        #expect(budget.reservedBytes == 600 && budget.waiterCount == 1)
        overdrawn.resize(to: 0)
        #expect(try await third.bytes == 50)
        #expect(full.bytes == 100)
    }

    @Test func smallRequestsNeverWait() async throws {
        let held = [try await reserve(100), try await reserve(1)]
        let small = budget.reservation()
        try await small.grow(to: MemoryBudget.smallRequestBytes)
        #expect(!small.growIfAvailable(to: MemoryBudget.smallRequestBytes + 1))
        #expect(held.map(\.bytes) == [100, 1])
    }

    @Test func waitEndsWith503AndMemoryIsReleasedWithItsOwner() async throws {
        let budget = MemoryBudget(limit: 100, timeout: .milliseconds(1))
        var held: MemoryBudget.Reservation? = budget.reservation(exemptBytes: 0)
        try await held?.grow(to: 101)
        let error = await #expect(throws: RESTError.self) {
            try await budget.reservation(exemptBytes: 0).grow(to: 1)
        }
        #expect(error?.status == 503 && budget.waiterCount == 0 && held?.bytes == 101)
        held = nil
        #expect(budget.reservedBytes == 0)
    }

    @Test func partlyReadBodiesDoNotDeadlock() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<50 {
                group.addTask {
                    let memory = budget.reservation(exemptBytes: 0)
                    for size in 1...80 {
                        try await memory.grow(to: size)
                        #expect(budget.reservedBytes <= 100 + 80)
                        await Task.yield()
                    }
                }
            }
            try await group.waitForAll()
        }
        #expect(budget.reservedBytes == 0)
    }

    @Test(arguments: [("[1,2]", 200), ("[1,2,3]", 413), ("[1,22222]", 200), ("[1,222222]", 413)])
    func bodySizeAndValuesAreLimited(_ text: String, _ status: Int) async {
        let head = HTTPRequest(method: .post, scheme: "http", authority: "localhost", path: "/")
        let request = Request(head: head, body: RequestBody(buffer: ByteBuffer(string: text)))
        let limits = BodyLimits(maxBytes: 9, maxValues: 3)
        do {
            let bytes = try await request.readBody(limits, reserving: budget.reservation())
            #expect(bytes == Array(text.utf8) && status == 200)
        } catch { #expect(error.status == status) }
    }

    @Test func stalledLargeBodyEndsWith408() async throws {
        let (body, source) = RequestBody.makeStream()
        let memory = budget.reservation()
        memory.resize(to: MemoryBudget.smallRequestBytes + 1)
        let error = await #expect(throws: RESTError.self) {
            try await BodyChunks(body, timeout: .milliseconds(1)).next(holding: memory)
        }
        #expect(error?.status == 408)
        source.finish()
    }

    @Test func largeResponseStaysReservedUntilItIsWritten() async throws {
        let bytes = (0..<200_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
        var response = RESTResponse(body: .bytes(bytes)).response
        response.retain(budget.reservation())
        #expect(budget.reservedBytes == bytes.count)
        #expect(response.headers[.contentLength] == "\(bytes.count)")
        let writer = GatewayTests.Collector()
        try await response.body.write(writer)
        #expect(writer.bytes == bytes && budget.reservedBytes == 0)
    }
}
