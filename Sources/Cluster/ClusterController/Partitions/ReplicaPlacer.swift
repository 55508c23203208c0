import KafkaProtocol
import KafkaText
import KafkaWire

/// A broker that new replicas may be placed on.
public struct UsableBroker: Equatable, Sendable {
    public var id: Int32
    /// The broker's rack. A partition's replicas are spread across racks.
    public var rack: String?
    /// Whether the broker is fenced and so cannot lead.
    public var isFenced: Bool

    public init(id: Int32, rack: String?, isFenced: Bool) {
        self.id = id
        self.rack = rack
        self.isFenced = isFenced
    }
}

/// Places the replicas of new partitions as Kafka does: striped across racks, then across the
/// brokers of a rack, unfenced brokers first, and the leader never on a fenced one.
///
/// Each partition starts at the next rack and, within a rack, at the next broker. Once every
/// unfenced broker has been first, racks and brokers are shuffled, so that large topics do not
/// repeat the same few replica sets.
public struct ReplicaPlacer {
    /// A circular list of brokers whose starting position advances by one each round.
    private struct Ring {
        var brokers: [Int32] = []
        private var taken = 0
        private var start = 0
        private var round = 0

        mutating func randomizeStart(using generator: inout some RandomNumberGenerator) {
            if !brokers.isEmpty {
                start = Int.random(in: 0..<brokers.count, using: &generator)
            }
        }

        /// Returns the next broker for the partition being placed (`round`), or `nil` once all
        /// brokers of this list are used for it.
        mutating func next(round: Int) -> Int32? {
            guard !brokers.isEmpty else { return nil }
            if self.round != round {
                self.round = round
                taken = 0
                start = (start + 1) % brokers.count
            }
            guard taken < brokers.count else { return nil }
            defer { taken += 1 }
            return brokers[(taken + start) % brokers.count]
        }
    }

    private struct Rack {
        var fenced = Ring()
        var unfenced = Ring()

        mutating func add(_ broker: UsableBroker) {
            if broker.isFenced {
                fenced.brokers.append(broker.id)
            } else {
                unfenced.brokers.append(broker.id)
            }
        }

        mutating func next(round: Int) -> Int32? {
            unfenced.next(round: round) ?? fenced.next(round: round)
        }
    }

    private var racks: [Rack] = []
    private let brokerCount: Int
    private let unfencedCount: Int
    /// The number of partitions placed so far. Each rack's broker list restarts its iteration when
    /// this changes.
    private var round = 0
    private var placedSinceShuffle = 0
    private var firstRack = 0

    /// Prepares placement on `brokers`, with starting points drawn from `generator`.
    public init(_ brokers: [UsableBroker], using generator: inout some RandomNumberGenerator) {
        self = ReplicaPlacer(brokers).randomized(using: &generator)
    }

    /// Groups `brokers` by rack. Each topic is then placed by its own `randomized` copy.
    init(_ brokers: [UsableBroker]) {
        brokerCount = brokers.count
        unfencedCount = brokers.count { !$0.isFenced }
        var byName: [UTF8Key?: Rack] = [:]
        for broker in brokers.sorted(by: { $0.id < $1.id }) {
            byName[broker.rack.map { UTF8Key($0) }, default: Rack()].add(broker)
        }
        let sorted = byName.sorted { a, b in
            guard let name = a.key else { return b.key != nil }
            return b.key.map { name < $0 } ?? false
        }
        racks = sorted.map(\.value)
    }

    /// Returns a copy whose starting points are drawn from `generator`.
    func randomized(using generator: inout some RandomNumberGenerator) -> ReplicaPlacer {
        var placer = self
        for rack in racks.indices {
            placer.racks[rack].fenced.randomizeStart(using: &generator)
            placer.racks[rack].unfenced.randomizeStart(using: &generator)
        }
        if !racks.isEmpty { placer.firstRack = Int.random(in: 0..<racks.count, using: &generator) }
        return placer
    }

    /// Places `partitions` partitions of `replicas` replicas each.
    ///
    /// - Returns: the brokers of each partition, its leader first.
    /// - Throws: INVALID_REPLICATION_FACTOR when there are too few brokers, or none is unfenced.
    public mutating func place(
        partitions: Int, replicas: Int, using generator: inout some RandomNumberGenerator
    ) throws(DecisionFailure) -> [[Int32]] {
        if replicas <= 0 {
            throw .init(
                .invalidReplicationFactor,
                "Invalid replication factor \(replicas): the replication factor must be positive.")
        }
        if unfencedCount == 0 {
            throw .init(
                .invalidReplicationFactor,
                "All brokers are currently fenced, or have all their log directories cordoned.")
        }
        if replicas > brokerCount {
            throw .init(
                .invalidReplicationFactor,
                "The target replication factor of \(replicas) cannot be reached because only "
                    + "\(brokerCount) broker(s) are registered or some brokers have all their log "
                    + "directories cordoned.")
        }
        return (0..<partitions).map { _ in placeOne(replicas: replicas, using: &generator) }
    }

    private mutating func placeOne(
        replicas: Int, using generator: inout some RandomNumberGenerator
    ) -> [Int32] {
        // There is nothing to shuffle with a single unfenced broker.
        if placedSinceShuffle == unfencedCount, unfencedCount > 1 {
            shuffle(using: &generator)
            placedSinceShuffle = 0
        }
        if firstRack == racks.count { firstRack = 0 }
        let (leader, leaderRack) = nextLeader()
        // Skip the leader's rack in the first pass over the racks.
        var skip: Int? = leaderRack
        var chosen = [leader]
        var rack = firstRack
        while chosen.count < replicas {
            if rack == skip {
                skip = nil
            } else if let broker = racks[rack].next(round: round) {
                chosen.append(broker)
            }
            rack = (rack + 1) % racks.count
        }
        round += 1
        placedSinceShuffle += 1
        firstRack += 1
        return chosen
    }

    /// Returns the next unfenced broker and its rack, searching from `firstRack`.
    private mutating func nextLeader() -> (broker: Int32, rack: Int) {
        var rack = firstRack
        while true {
            if let broker = racks[rack].unfenced.next(round: round) { return (broker, rack) }
            rack = (rack + 1) % racks.count
        }
    }

    private mutating func shuffle(using generator: inout some RandomNumberGenerator) {
        racks.shuffle(using: &generator)
        for rack in racks.indices {
            racks[rack].fenced.brokers.shuffle(using: &generator)
            racks[rack].unfenced.brokers.shuffle(using: &generator)
        }
    }
}

extension MetadataImage {
    /// The brokers that can receive new replicas, sorted by id. They are not shutting down and have
    /// an uncordoned directory. A broker that has finished its shutdown is fenced, and counts
    /// although its registration keeps `inControlledShutdown`.
    var usableBrokers: [UsableBroker] {
        brokers.values.filter { ($0.isFenced || !$0.inControlledShutdown) && $0.hasUncordonedDirs }
            .map { UsableBroker(id: $0.id, rack: $0.rack, isFenced: $0.isFenced) }
    }

    /// The usable brokers that are not marked for removal.
    var stayingBrokers: [UsableBroker] {
        let marked = brokersMarkedForRemoval
        return usableBrokers.filter { !marked.contains($0.id) }
    }

    /// Returns the directory to record for a new replica on `broker`.
    func defaultDirectory(of broker: Int32) -> KafkaUUID {
        brokers[broker]?.defaultDirectory ?? DirectoryID.unassigned
    }

    /// Whether `broker` is registered, not fenced and not shutting down.
    package func isActive(_ broker: Int32) -> Bool { brokers[broker]?.isActive ?? false }
}
