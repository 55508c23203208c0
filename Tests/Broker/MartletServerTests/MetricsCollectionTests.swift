import BrokerCore
import Testing

@testable import ClusterPeers
@testable import MartletServer

/// Metrics of threads that sleep between events.
@Suite struct MetricsCollectionTests {
    @Test func steadyRate() {
        let thread = SampledThread()
        for time in Int64(0)..<100 { thread.event(atSecond: time, adding: 7) }
        #expect(thread.rate(atSecond: 100) == 7)
    }

    @Test func burstAfterSleepIsSpreadOverTheWindow() {
        let thread = SampledThread()
        thread.event(atSecond: 0, adding: 1000)
        thread.event(atSecond: 3600, adding: 50)
        #expect(thread.rate(atSecond: 3602) == 5)
        #expect(thread.rate(atSecond: 3611) == 0)
    }

    @Test func windowStartsWithTheFirstEvent() {
        let thread = SampledThread()
        thread.event(atSecond: 100, adding: 8)
        #expect(thread.rate(atSecond: 104) == 2)
    }

    @Test func stuckThreadIsNotAskedAgainUntilItReports() {
        let fold = MetricsAggregator()
        var requests = 0
        for _ in 0..<3 { fold.refresh([.quorumConnections]) { _ in requests += 1 } }
        #expect(requests == 1)
        fold.take(QuorumTraffic())
        fold.refresh([.quorumConnections]) { _ in
            requests += 1
            fold.take(QuorumTraffic())
        }
        #expect(requests == 2)
    }
}

/// A thread that counts, and samples its counter as the node's threads do.
private final class SampledThread {
    private static let second: Int64 = 1_000_000_000
    private var samples = RecentSamples<Int>(windowSeconds: 10)
    private var counter = 0

    func event(atSecond time: Int64, adding amount: Int) {
        samples.add(counter, now: time * Self.second)
        counter += amount
    }

    func rate(atSecond time: Int64) -> Double {
        let now = time * Self.second
        let start = samples.windowStart(current: counter, now: now)
        return Double(counter - start.value) / Double((now - start.at) / Self.second)
    }
}
