import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore
@testable import PartitionCells

/// Tests the rate limiter for throttled replicas and client quotas.
@Suite struct RateBucketTests {
    private let quota = RateBucket(lock: TestLock())

    private func at(_ ms: Int64) -> ClockReading {
        ClockReading(wallMs: ms, monotonicNs: ms * 1_000_000)
    }

    @Test func debtMustBeRepaid() {
        #expect(!quota.isExceeded(rate: 1000, now: at(0)))
        quota.use(3000, rate: 1000, now: at(0))
        #expect(quota.pauseMs(rate: 1000, now: at(0)) == 2001)
        #expect(quota.isExceeded(rate: 1000, now: at(1999)))
        #expect(!quota.isExceeded(rate: 1000, now: at(2001)))
    }

    @Test func unusedQuotaAccumulatesForOneSecond() {
        quota.use(0, rate: 1000, now: at(0))
        quota.use(1500, rate: 1000, now: at(60_000))
        #expect(quota.pauseMs(rate: 1000, now: at(60_000)) == 501)
    }

    @Test func unusedQuotaCanAccumulateLonger() {
        let quota = RateBucket(lock: TestLock(), seconds: 10)
        quota.use(9999, rate: 1000, now: at(0))
        #expect(!quota.isExceeded(rate: 1000, now: at(0)))
        quota.use(1001, rate: 1000, now: at(0))
        #expect(quota.pauseMs(rate: 1000, now: at(0)) == 1001)
    }

    @Test func noRateMeansUnlimited() {
        quota.use(1 << 40, rate: nil, now: at(0))
        #expect(!quota.isExceeded(rate: nil, now: at(0)))
    }

    @Test func parsesThrottledReplicaLists() {
        #expect(ThrottledReplicas([]) == .none)
        #expect(ThrottledReplicas(["*"]) == .all)
        let some = ThrottledReplicas(["0:1", "2:3"])
        #expect(some.contains(partition: 0, broker: 1) && some.contains(partition: 2, broker: 3))
        #expect(!some.contains(partition: 0, broker: 3))
    }
}
