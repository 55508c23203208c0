import ClusterController
import KafkaWire
import NodeStatus

/// Decides the steps of an orderly promotion. Its topics advance together, because transactions
/// and group offsets span them.
struct DrainCheck {
    typealias Offsets = [String: Result<[Int64], LinkFinding>]

    /// The source's ends when the topics were first seen drained, and that time (monotonic ms).
    private var quiet: (ends: [Int64], sinceMs: Int64)?

    /// Returns the next steps, and the reason why the topics cannot be sealed yet.
    ///
    /// - Parameter source: the last stable offsets and the end offsets, read after `progress`.
    mutating func check(
        _ topics: [LinkContext.Topic], _ progress: LinkProgress,
        source: (stable: Offsets, ends: Offsets), groupShards: Int, quietMs: Int64, nowMs: Int64
    ) -> (steps: [LinkStep], waiting: LinkFinding?) {
        let syncing = topics.filter { $0.state.phase == .syncing }
        var sums: [Int64] = []
        for topic in topics {
            let name = topic.image.name
            do throws(LinkFinding) {
                let unknown = LinkFinding(.waiting, name, "The source has no such topic.")
                let ends = try (source.ends[name] ?? .failure(unknown)).get()
                sums.append(ends.reduce(0, &+))
                if topic.state.phase == .syncing, topic.state.drainedEnds != sums.last {
                    return (syncing.map { LinkStep($0, to: .draining) }, Self.growing(name))
                }
                let stable = try (source.stable[name] ?? .failure(unknown)).get()
                try Self.checkDrained(name, try progress.settled(topic).get(), stable, ends)
            } catch {
                return ([], LinkFinding(.waiting, error.subject, error.message))
            }
        }
        guard syncing.count == topics.count else {
            if quiet?.ends != sums { quiet = (sums, nowMs) }
            guard nowMs - (quiet?.sinceMs ?? nowMs) >= quietMs else {
                return (
                    [], LinkFinding(.waiting, "", "The source must not grow for \(quietMs) ms.")
                )
            }
            let steps = zip(topics, sums).filter { $0.0.state.phase == .draining }
            return (steps.map { LinkStep($0, to: .syncing, number: $1) }, nil)
        }
        let isCopied = progress.covers(topics, shards: groupShards, by: \.finalCopy)
        guard isCopied || PlantedBug.linkStaleOffsets.isPlanted else {
            return ([], LinkFinding(.waiting, "", "The groups' offsets are being copied."))
        }
        return (topics.map { LinkStep($0, to: .sealing) }, nil)
    }

    private static func checkDrained(
        _ topic: String, _ local: [PartitionLinkStatus], _ stable: [Int64], _ ends: [Int64]
    ) throws(LinkFinding) {
        guard local.count == ends.count, stable.count == ends.count else {
            throw LinkFinding(.waiting, topic, "The source has another number of partitions.")
        }
        if PlantedBug.linkHastyPromotion.isPlanted { return }
        for (status, (stable, end)) in zip(local, zip(stable, ends)) {
            let name = "\(status.partition)"
            guard status.highWatermark == end, status.sourceEndOffset == end else {
                throw LinkFinding(
                    .waiting, name,
                    "The copy ends at offset \(status.highWatermark), and the source at \(end). "
                        + "Stop the source's producers.")
            }
            guard stable == end else {
                throw LinkFinding(
                    .waiting, name, "A transaction is open at the source from offset \(stable).")
            }
        }
    }

    private static func growing(_ topic: String) -> LinkFinding {
        LinkFinding(.waiting, topic, "The source has accepted records. Stop its producers.")
    }
}

extension LinkStep {
    /// Creates the step to a phase, which fails if a leader has changed since `topic` was read.
    init(
        _ topic: LinkContext.Topic, to phase: LinkedTopic.Phase, number: Int64? = nil,
        report: LinkReport? = nil
    ) {
        self.init(.advance, topic.image, topic.state)
        self.phase = phase
        self.number = number
        self.report = report
        leadership = topic.image.leadership
    }
}
