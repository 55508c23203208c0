import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import LogStorage
import Synchronization
import Testing

@testable import PartitionCells

/// The token buckets of many client ids under a default quota.
@Suite struct QuotaBucketTests {
    /// Counts how often the table or any bucket is locked.
    private final class CountingLock: PartitionLock {
        let entries = Mutex(0)
        func enter() { entries.withLock { $0 += 1 } }
        func leave() {}
    }

    @Test func newClientIDVisitsFewBucketsAndEvictsIdleOnes() throws {
        var record = ClientQuotaRecord()
        record.entity = [.init(entityType: "client-id", entityName: nil)]
        record.key = "producer_byte_rate"
        record.value = 1000
        var image = MetadataImage.empty
        try image.replay([.clientQuotaRecord(record)])
        let controller = Controller(image: image, settings: .init(nodeID: 1, clusterID: "c"))
        let lock = CountingLock()
        let quotas = ClientQuotas(controller.brokerConfigs) { lock }
        func bucket(_ id: String, second: Int64) -> RateBucket? {
            let now = ClockReading(wallMs: 0, monotonicNs: second * 1_000_000_000)
            return quotas.limit(.produce, of: "user", id, image.quotas, now: now)?.bucket
        }
        let count = 5 * ClientQuotas.many
        for number in 0..<count { _ = bucket("pod-\(number)", second: 100) }
        #expect(lock.entries.withLock { $0 } <= count * (2 + ClientQuotas.checksPerNewBucket))
        #expect(quotas.bucketCount == count)
        let active = try #require(bucket("pod-7", second: 200))
        active.use(1, rate: 1000, now: ClockReading(wallMs: 0, monotonicNs: 200_000_000_000))
        for number in 0..<count { _ = bucket("new-\(number)", second: 200) }
        #expect(quotas.bucketCount == count + 1)
        #expect(bucket("pod-7", second: 200) === active)
    }
}
