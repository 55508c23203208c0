import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Decides whether a follower may continue its log across a gap that compaction has left in its
/// leader's, and otherwise empties the log, so that it is copied again (ADR 69).
///
/// The gap may have held a tombstone or a transaction marker. The follower would then keep a
/// deleted value, or end a transaction with the wrong marker or never.
struct GapReview: Sendable {
    /// The result of a review.
    enum Outcome: Sendable {
        /// No gap lacks a tombstone or marker for this many ms.
        case harmless(forMs: Int64)
        /// The log is empty.
        case emptied
        /// The review must be repeated.
        case postponed(reason: String)
    }

    let cell: PartitionCell
    let leader: BrokerID
    let epoch: LeaderEpoch
    /// The leader's log start offset.
    let start: Offset
    let view: BrokerView
    /// The time in ms since 1970.
    let wallMs: Int64

    /// The number of in-sync replicas with which an outdated log is deleted instead of set aside.
    /// A single one may prove to be damaged.
    private static let safeCopies = 2
    /// The longest absence that can be harmless, in ms. An operator may have raised the grace
    /// period after a longer one.
    private static let maxHarmlessMs: Int64 = 86_400_000

    /// How long the other replicas are known to keep tombstones and markers for this one, in ms.
    /// The topic's configs are no evidence, because they may have changed during the absence.
    private var keptMs: Int64 {
        let replicas = cell.locked { $0.replicas }
        guard replicas.allSatisfy({ view.image.keepsTombstones(broker: $0.rawValue) }) else {
            return 0
        }
        return min(view.settings.replication.tombstoneGraceMs, Self.maxHarmlessMs)
    }

    /// Reviews the log. Blocks.
    func run(_ effects: inout BackgroundEffects) -> Outcome {
        let keptMs = keptMs
        do throws(LogError) {
            let end = try cell.lookUp { replica throws(LogError) in
                try replica.log.laterDeletionsKeptUntil(now: wallMs, keptMs: keptMs)
            }
            if let end, keptMs > 0, end > wallMs { return .harmless(forMs: end - wallMs) }
        } catch {
            // Damage at the end of the log only hides its age.
            if case .io(let cause) = error {
                effects.failures.append((cell.logDirectory, cause))
                return .postponed(reason: cause.description)
            }
        }
        let inSync = cell.locked { $0.replicas.filter($0.isInSync) }
        guard !inSync.contains(view.settings.nodeID) else {
            return .postponed(reason: "it must leave the ISR before it copies the log again")
        }
        let isRedundant = inSync.count >= Self.safeCopies && cell.locked { $0.log.config.compact }
        let target = FollowerTruncation.Target(
            kind: .outdated(isRedundant: isRedundant), offset: start)
        effects = FollowerTruncation(
            cell: cell, leader: leader, epoch: epoch, target: target, view: view
        ).run()
        guard cell.locked({ $0.log.sizeInBytes }) == 0 else {
            return .postponed(reason: "its outdated log could not be removed")
        }
        return .emptied
    }
}

extension FetchedPartition {
    /// Returns whether fetched records have a gap that needs a `GapReview` before their append.
    ///
    /// An empty log accepts all gaps of one leader, for as long as that keeps its tombstones and
    /// markers for a replica outside the ISR. An in-sync replica meets gaps above the high
    /// watermark only where its leader has copied them from a link's source or the remote store.
    mutating func needsReview(
        _ records: RawSpan, at offset: Offset, highWatermark: Offset, now: ClockReading,
        on loop: BrokerLoop
    ) -> Bool {
        let settings = loop.view.settings
        let (size, retentionMs, isInSync) = cell.locked {
            ($0.log.sizeInBytes, $0.log.config.deleteRetentionMs, $0.isInSync(settings.nodeID))
        }
        if size == 0 {
            let ms = retentionMs.saturatingSum(settings.replication.tombstoneGraceMs)
            acceptGaps(forMs: ms, now: now)
            return false
        }
        if PlantedBug.missedTombstone.isPlanted { return false }
        // A new leader's high watermark may be lower than the end of its compacted part.
        let end = isInSync ? highWatermark : Offset(.max)
        return now.monotonicMs >= acceptsGapsUntilMs ?? .min
            && PartitionLog.hasGap(in: records, from: offset, below: end)
    }

    /// Exempts the gaps that are fetched within `ms` from a review.
    mutating func acceptGaps(forMs ms: Int64, now: ClockReading) {
        acceptsGapsUntilMs = now.monotonicMs.saturatingSum(ms)
    }
}
