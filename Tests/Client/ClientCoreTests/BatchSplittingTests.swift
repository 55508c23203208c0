import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests that batches above a topic's size limit are split (KIP-126).
@Suite struct BatchSplittingTests {
    @Test(arguments: [true, false])
    func splitsOversizedBatch(isIdempotent: Bool) throws {
        let cluster = ModelCluster(partitions: 1)
        cluster.largestBatch = 300
        let driver = try ProducerDriver(cluster) {
            $0.isIdempotent = isIdempotent
            $0.batchSize = 1500
            $0.linger = .milliseconds(5)
        }
        try driver.open()
        let values = (0..<100).map { "\($0) " + String(repeating: "x", count: $0 % 40) }
        let waiters = values.compactMap { driver.append($0) }
        driver.core.flush(waiter: 77)
        try driver.run { driver.flushed == [77] }
        #expect(cluster.values == [values] && driver.failed.isEmpty)
        #expect(
            waiters.enumerated().allSatisfy {
                driver.delivered[$1]?.offset == Offset(Int64($0))
            })
        #expect(driver.core.bufferedBytes == 0)
    }

    @Test func oversizedRecordFailsAlone() throws {
        let cluster = ModelCluster(partitions: 1)
        cluster.largestBatch = 300
        let driver = try ProducerDriver(cluster) { $0.linger = .milliseconds(5) }
        try driver.open()
        let before = try #require(driver.append("before"))
        let large = try #require(driver.append(String(repeating: "x", count: 400)))
        let after = try #require(driver.append("after"))
        try driver.run { driver.delivered.count + driver.failed.count == 3 }
        #expect(driver.delivered[before] != nil && driver.delivered[after] != nil)
        #expect(driver.failed[large] == .broker(.messageTooLarge, message: nil))
        #expect(cluster.values == [["before", "after"]])
    }
}
