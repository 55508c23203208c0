import KafkaWire

/// The workloads that use the production client (`ClientCore`) in a world. Uses its own random
/// stream.
public struct ClientPlan: Sendable {
    /// The number of producers of the source topic, and of records per producer.
    var producers = 0
    var records = 0
    var lingerMs: Int64 = 0
    var partitions: Int32 = 1
    /// The number of members in the consuming group, and whether they use the KIP-848 protocol.
    var members = 0
    var usesConsumerProtocol = false
    /// Whether offsets are committed at intervals, or manually after each read.
    var commitsAutomatically = true
    /// Mean virtual time between two member replacements, in ms.
    var memberMs: Int64 = 0
    /// The number of transactional copiers of the source topic, and the mean time between their
    /// kills.
    var copiers = 0
    var copierMs: Int64 = 0
    /// The number of instances of the counting application, and the mean time between their kills.
    var counters = 0
    var counterMs: Int64 = 0

    init() {}

    /// Derives a random plan from the seed.
    init(seed: UInt64) {
        let draws = Draws(seed: seed ^ 0x5417_F7C1)
        func drawn<T>(_ values: T...) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        producers = drawn(1, 2)
        records = Int(draws.draw(150...400))
        lingerMs = drawn(0, 5, 50)
        partitions = drawn(1, 2, 3)
        members = drawn(1, 2, 3)
        usesConsumerProtocol = drawn(false, true)
        commitsAutomatically = drawn(false, true)
        memberMs = drawn(0, 4000, 12_000)
        copiers = drawn(0, 1, 2)
        copierMs = drawn(0, 4000, 12_000)
        counters = drawn(0, 1, 2)
        counterMs = drawn(0, 4000, 12_000)
    }

    var isPresent: Bool { producers > 0 }

    /// A one-line description of the plan.
    var summary: String {
        guard isPresent else { return "" }
        return "; \(producers) Swift producers x \(records), linger \(lingerMs) ms, "
            + "partitions \(partitions), \(members) members "
            + (usesConsumerProtocol ? "(consumer)" : "(classic)")
            + (commitsAutomatically ? "" : ", manual commit") + ", end after \(memberMs) ms"
            + ", \(copiers) copiers, end after \(copierMs) ms"
            + ", \(counters) counters, end after \(counterMs) ms"
    }
}
