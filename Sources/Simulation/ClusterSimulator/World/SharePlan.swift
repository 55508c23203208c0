/// The share group of a `--shares` world: its configs and its load. Uses its own random stream.
struct SharePlan: Sendable {
    var workers = 2
    /// The number of batches that the producer of each partition writes.
    var batches = 10
    /// The number of distinct record keys.
    var keys: Int64 = 4
    var hasDeadLetters = false
    /// Without dead letters, the limit is too high to be reached, so that every record is seen.
    var deliveryLimit: Int16 = 25
    var ordersByKey = false
    /// The retry backoff, the fixed delay and the maximum header delay, in ms; 0 for none.
    var backoffMs: Int64 = 0
    var delayMs: Int64 = 0
    var headerDelayMs: Int64 = 0
    var isFair = false
    /// If not 0, some records are due only after the run, and the stored state has room for this
    /// many ranges.
    var storedRanges = 0
    /// The percentage of records that workers release instead of finishing them.
    var releasePercent: Int64 = 10
    /// The configs of the share coordinator.
    var updatesPerSnapshot = 500
    var pruneMs = 300_000
    /// When the faults start, in ms. Most worlds first let the group start undisturbed.
    var faultStartMs: Int64 = 0

    static let group = "workers"
    static let topic = "jobs"
    static let deadLetterTopic = "dlq.jobs"
    static let lockMs: Int64 = 1000
    static let maxBackoffMs: Int64 = 800
    /// The header delay of the records that wait until an operator skips or retries them.
    static let longDelayMs: Int64 = 3_600_000
    static let deliverAtHeader = "martlet.deliver.at"

    init() {}

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0x54A4_E932)
        func drawn<T>(_ values: T...) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        workers = drawn(2, 3)
        batches = Int(draws.draw(8...12))
        keys = drawn(3, 6)
        hasDeadLetters = drawn(false, true)
        if hasDeadLetters { deliveryLimit = drawn(2, 3, 5) }
        releasePercent = drawn(5, 25)
        updatesPerSnapshot = drawn(0, 4, 500)
        pruneMs = drawn(1000, 300_000)
        faultStartMs = drawn(0, 1500, 1500, 1500)
        // A quarter of the groups use none of the extensions.
        guard draws.chance(75) else { return }
        ordersByKey = drawn(false, true)
        backoffMs = drawn(0, 100)
        delayMs = drawn(0, 0, 300)
        headerDelayMs = drawn(0, 1500)
        isFair = drawn(false, false, true)
        if headerDelayMs > 0 { storedRanges = drawn(0, 0, 2, 5) }
        if storedRanges > 0 { headerDelayMs = Self.longDelayMs }
    }

    /// Whether delivery depends on the nodes' wall clocks.
    var hasDelays: Bool { delayMs + headerDelayMs > 0 }

    /// The group's configs.
    var groupConfigs: [(String, String)] {
        [
            ("share.auto.offset.reset", "earliest"), ("share.isolation.level", "read_committed"),
            ("share.delivery.count.limit", "\(deliveryLimit)"),
            ("errors.deadletterqueue.topic.name", hasDeadLetters ? Self.deadLetterTopic : ""),
            ("martlet.share.order", ordersByKey ? "key" : "none"),
            ("martlet.share.retry.backoff.ms", "\(backoffMs)"),
            ("martlet.share.retry.backoff.max.ms", "\(Self.maxBackoffMs)"),
            ("martlet.share.delay.ms", "\(delayMs)"),
            ("martlet.share.delay.max.ms", "\(headerDelayMs)"),
            ("martlet.share.fairness.enable", "\(isFair)"),
        ]
    }

    /// The node configs. Their times are short, so that a short run includes many expirations.
    var nodeConfigs: [String: String] {
        [
            "group.share.record.lock.duration.ms": "\(Self.lockMs)",
            "group.share.min.record.lock.duration.ms": "\(Self.lockMs)",
            "group.share.max.delivery.count.limit": "25",
            "group.share.session.timeout.ms": "3000", "group.share.min.session.timeout.ms": "3000",
            "group.share.assignment.interval.ms": "0",
            "share.coordinator.state.topic.num.partitions": "1",
            "share.coordinator.state.topic.replication.factor": "3",
            "share.coordinator.state.topic.segment.bytes": "4096",
            "share.coordinator.write.timeout.ms": "1500",
            "share.coordinator.snapshot.update.records.per.snapshot": "\(updatesPerSnapshot)",
            "share.coordinator.state.topic.prune.interval.ms": "\(pruneMs)",
            "share.coordinator.cold.partition.snapshot.interval.ms": "\(pruneMs)",
            "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
            "broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "500",
            "replica.lag.time.max.ms": "1500", "metadata.max.idle.interval.ms": "5000",
            "leader.imbalance.check.interval.seconds": "2",
        ]
    }

    /// A one-line description of the plan.
    var summary: String {
        "; \(workers) share workers, limit \(deliveryLimit)"
            + (hasDeadLetters ? ", dead letters" : "") + (ordersByKey ? ", key order" : "")
            + (isFair ? ", fair" : "") + ", backoff \(backoffMs) ms, delay \(delayMs) ms, "
            + "header delay \(headerDelayMs) ms, snapshot after \(updatesPerSnapshot), "
            + "prune \(pruneMs) ms\(storedRanges > 0 ? ", \(storedRanges) stored ranges" : "")"
    }
}

extension SimulationOptions {
    /// Reduces the load to a share group and its producers, and concentrates the faults.
    mutating func addShareWorkload() {
        let plan = SharePlan(seed: seed)
        shares = plan
        seconds = 7
        producers = 0
        groupMembers = 0
        offsetGroups = 0
        compacts = false
        partitions = partitions == 4 ? 2 : 1
        transactionalProducers = transactionalProducers > 2 && partitions == 1 ? 1 : 0
        transactions = 3...6
        isPaced = true
        crashMs = crashMs == 10_000 ? 1200 : 2200
        resetMs = resetMs == 400 ? 300 : 1500
        // Delays and transaction timeouts follow the wall clock.
        if plan.hasDelays || transactionalProducers > 0 { skewMs = 0 }
        configs.merge(plan.nodeConfigs) { $1 }
    }
}
