import BrokerMetrics
import KafkaConfig
import KafkaWire
import PartitionCells
import RemoteLog

/// The state and services that the parts of `NodeTiering` share.
final class TieringContext {
    /// The node, as of the latest host.
    var host: any TierHost
    let scheduler: StoreScheduler
    let metrics: TieringMetrics
    var random: SplitMix64
    /// The effects that the shell has not taken yet, except the scheduler's.
    var effects = NodeTiering.Effects()

    init(host: any TierHost, seed: UInt64, now: ClockReading) {
        self.host = host
        metrics = host.metrics ?? TieringMetrics(lock: host.makeLock())
        scheduler = StoreScheduler(monotonicMs: now.monotonicMs, wallMs: now.wallMs)
        random = SplitMix64(seed: seed)
    }

    /// Returns the time by which a partition's segments expire, in ms since 1970.
    func expiryMs(of cell: PartitionCell) -> Int64 {
        let now = ClockReading(
            wallMs: scheduler.wallMs, monotonicNs: scheduler.monotonicMs * 1_000_000)
        return host.expiryTime(of: cell, now)
    }

    /// Returns the current value of a numeric broker config.
    func number(_ key: ConfigKey<Int64>) -> Int64 { host.controller.brokerConfigs.number(key) }

    /// Runs `work` on an event loop.
    func onLoop(_ index: Int32, _ work: @escaping @Sendable (any TierLoop, ClockReading) -> Void) {
        effects.loopJobs.append((index, work))
    }

    /// Returns the delay in ms before a retry, after `failures` consecutive failures.
    func backoffMs(afterFailures failures: Int) -> Int64 {
        let backoff = Backoff(
            first: number(.remoteLogManagerTaskRetryBackoffMs),
            longest: min(number(.remoteLogManagerTaskRetryBackoffMaxMs), Int64(Int32.max)))
        let delay = backoff.delay(after: failures)
        let jitter = host.controller.brokerConfigs.real(.remoteLogManagerTaskRetryJitter)
        return max(1, Int64(Double(delay) * (1 + .random(in: -jitter...jitter, using: &random))))
    }
}
