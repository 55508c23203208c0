import ClusterController
import KafkaWire
import NodeStatus

/// Follows the moves in progress, and sets their rates.
///
/// Each broker's moves share one throttle. It is halved whenever producers slow down, and recovers
/// gradually. A move also gets the rate at which its partition is written, or it could never catch
/// up. All instants are monotonic ms.
struct MoveProgress {
    private struct Tracked {
        var sample: PartitionSample?
        /// The size of each new replica, and since when it has had it.
        var copies: [Int32: (size: Int64, since: Int64)] = [:]
    }

    /// The throttle as a part of its maximum: at the start, and at the lowest. The repair of a lost
    /// replica stays at the former.
    private static let firstShare = 0.25
    private static let minShare = 1.0 / 16
    private static let growth = 1.25
    /// The time after which the brokers' measurements reflect a new throttle.
    private static let reactionMs: Int64 = 3000
    /// The factor on a partition's write rate, which fluctuates.
    private static let writeHeadroom = 1.25
    /// A stored rate is kept unless the new one differs by this part.
    private static let rateTolerance = 0.15
    /// A move counts as stalled after this time, or five intervals if that is longer.
    private static let minStallMs: Int64 = 30_000
    /// A throttled replica may also wait until it has paid for this many bytes of earlier fetches.
    private static let fetchBytes: Int64 = 2 << 20

    private var tracked: [BalancedPartition: Tracked] = [:]
    private var share = Self.firstShare
    /// Since when the throttle has been at its lowest.
    private var lowestSince: Int64?
    /// The duration of each slowed broker's produce requests at the lowest throttle, in µs. The
    /// moves cannot be the cause of that much, which may be a new load or a new placement.
    private var unavoidable: [Int32: Int64] = [:]

    /// Returns the throttle of each broker, in bytes per second.
    func throttle(_ settings: BalancerSettings) -> Int64 {
        Int64(Double(settings.maxBytesPerSecond) * share)
    }

    /// Applies the reports about the moves that are in progress or about to start.
    mutating func update(
        running: [BalancerMove], starting: [PlannedMove], _ image: MetadataImage,
        _ load: ClusterLoad
    ) {
        var next: [BalancedPartition: Tracked] = [:]
        for planned in starting {
            next[planned.move.partition] = Tracked(sample: planned.sample)
        }
        for move in running {
            let id = move.partition
            var entry = tracked[id] ?? Tracked()
            let leader = image[id]?.leader ?? PartitionImage.noLeader
            entry.sample =
                PartitionSample(id, leader: leader, load, after: entry.sample) ?? entry.sample
            for broker in move.added {
                let old = entry.copies[broker]
                let size = load.brokers[broker]?.replicas[id]?.size ?? old?.size ?? 0
                if size != old?.size { entry.copies[broker] = (size, load.atMs) }
            }
            next[id] = entry
        }
        let wasCopying = !tracked.isEmpty
        tracked = next
        guard wasCopying else {
            share = Self.firstShare
            lowestSince = nil
            unavoidable = [:]
            return
        }
        let isRepair = (running + starting.map(\.move)).contains { $0.reason == .replace }
        adjustShare(to: load, lowest: isRepair ? Self.firstShare : Self.minShare)
    }

    private mutating func adjustShare(to load: ClusterLoad, lowest: Double) {
        let slowed = load.brokers.compactMapValues(\.slowedMicros)
        if let lowestSince, load.atMs - lowestSince >= Self.reactionMs {
            unavoidable.merge(slowed) { $1 }
        }
        let isHarmful = slowed.contains { broker, micros in
            guard let known = unavoidable[broker] else { return true }
            return ProduceDelays.isSlower(ms: Double(micros) / 1000, than: Double(known) / 1000)
        }
        share = min(1, max(lowest, share * (isHarmful ? 0.5 : Self.growth)))
        lowestSince = share == lowest ? lowestSince ?? load.atMs : nil
    }

    /// Returns the moves with their next rates.
    func throttled(
        _ moves: [BalancerMove], _ image: MetadataImage, _ settings: BalancerSettings
    ) -> [BalancerMove] {
        let copies = CopyCounts(moves, image)
        return moves.map { move in
            let part = Double(throttle(settings)) / Double(max(1, copies.busiest(for: move, image)))
            let writes = Double(tracked[move.partition]?.sample?.writeRate ?? 0)
            let rate = max(1, part + writes * Self.writeHeadroom)
            // The tolerance is below the headroom, so a kept rate still exceeds the writes.
            let difference = abs(rate - Double(move.bytesPerSecond))
            guard difference > (part + writes) * Self.rateTolerance else { return move }
            var move = move
            move.bytesPerSecond = Int64(rate)
            return move
        }
    }

    /// Returns the status of a move in progress, and adds its remaining bytes to `work`.
    func status(
        of move: BalancerMove, _ image: MetadataImage, adding work: inout CopyWork
    ) -> BalancerStatus.Move? {
        guard let name = Self.name(of: move, image), let leader = image[move.partition]?.leader
        else { return nil }
        let entry = tracked[move.partition]
        let size = entry?.sample?.size ?? 0
        var copiedBytes: Int64 = 0
        for broker in move.added {
            let copied = min(size, entry?.copies[broker]?.size ?? 0)
            work.add(size - copied, from: leader, to: broker)
            copiedBytes += copied
        }
        return BalancerStatus.Move(
            name, from: move.from, to: move.to, reason: move.reason,
            bytes: size * Int64(move.added.count), copiedBytes: copiedBytes)
    }

    /// Returns a problem if some moves have no leader, or new replicas that have stopped growing.
    func stall(
        among running: [BalancerMove], _ image: MetadataImage, _ settings: BalancerSettings,
        now: Int64
    ) -> BalancerStatus.Problem? {
        let leaderless = running.filter { image[$0.partition]?.leader == PartitionImage.noLeader }
        if let first = leaderless.first {
            return BalancerStatus.Problem(
                "\(Wording.count(leaderless.count, "move")) cannot continue without "
                    + "a leader. Restart a broker that has the records.",
                example: Self.name(of: first, image))
        }
        let limitMs = max(Self.minStallMs, 5 * settings.intervalMs)
        func stalledBrokers(_ move: BalancerMove) -> [Int32] {
            let isr = image[move.partition]?.isr ?? []
            let pauseMs = Self.fetchBytes * 1000 / max(1, move.bytesPerSecond)
            return move.added.filter { broker in
                let since = tracked[move.partition]?.copies[broker]?.since ?? now
                let allowedMs =
                    image.isActive(broker) ? limitMs + pauseMs : limitMs
                return !isr.contains(broker) && now - since >= allowedMs
            }
        }
        let stalled = running.filter { !stalledBrokers($0).isEmpty }
        guard let first = stalled.first else { return nil }
        let destinations = Set(stalled.flatMap(stalledBrokers)).sorted()
        return BalancerStatus.Problem(
            "\(Wording.count(stalled.count, "move")) to \(Wording.brokers(destinations)) copied "
                + "nothing for \(Wording.duration(ms: limitMs)). Check the log of the receiving "
                + "broker, and whether leader.replication.throttled.replicas lists the partition.",
            example: Self.name(of: first, image))
    }

    private static func name(of move: BalancerMove, _ image: MetadataImage) -> TopicPartition? {
        image.topics[move.partition.topicID].map {
            TopicPartition(topic: $0.name, partition: move.partition.index)
        }
    }
}

/// The throttle that the balancer's state sets on one broker's fetchers.
package struct IncomingMoves: Sendable {
    private var partitions: Set<BalancedPartition> = []
    /// The rate that all of those partitions share.
    package private(set) var bytesPerSecond: Int64 = 0

    /// Returns `nil` if no move copies to the broker.
    package init?(_ state: BalancerState, on broker: Int32) {
        for move in state.moves where move.added.contains(broker) {
            partitions.insert(move.partition)
            bytesPerSecond += max(1, move.bytesPerSecond)
        }
        if partitions.isEmpty { return nil }
    }

    /// Returns whether the broker's replica is throttled, which ends when it joins the ISR.
    package func throttles(
        _ partition: BalancedPartition, on broker: Int32, in image: MetadataImage
    ) -> Bool {
        guard partitions.contains(partition), let current = image[partition] else { return false }
        return current.addingReplicas.contains(broker) && !current.isr.contains(broker)
    }
}
