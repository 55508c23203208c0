import RemoteLog
import Testing

@testable import BrokerCore
@testable import TieredStorage

/// Tests the limit on the store operations of followers and read-only topics.
@Suite struct StoreQueueTests {
    @Test func failsWaitingWorkOnlyIfTheStoreIsUnavailable() {
        let queue = StoreQueue(limit: 1)
        var running: [StoreClient.Then<Int>] = []
        var results: [Result<Int, StoreError>] = []
        for _ in 0..<4 { queue.run({ results.append($0) }) { running.append($0) } }
        let missing = StoreError(.notFound, "a")
        let down = StoreError(.unavailable, "b")
        #expect(running.count == 1)
        running[0](.failure(missing))
        #expect(running.count == 2 && results == [.failure(missing)])
        running[1](.failure(down))
        #expect(
            running.count == 2 && results.dropFirst() == .init(repeating: .failure(down), count: 3))
    }
}
