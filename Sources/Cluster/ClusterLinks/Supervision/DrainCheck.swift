import ClusterController
import KafkaWire
import NodeStatus

/// Decides the steps of an orderly promotion. Its topics advance together, because transactions
/// and group offsets span them.
struct DrainCheck {
    typealias Offsets = [String: Result<[Int64], LinkFinding>]

    /// The result of one check.
    struct Outcome {
        var steps: [LinkStep] = []
        /// The reason why the topics cannot be sealed yet, unless that is `unaccepted`.
        var waiting: LinkFinding?
        /// The items that would be left behind without the operator's consent.
        var unaccepted: [LinkFinding] = []
    }

    /// The source's ends when the topics were first seen drained, and that time (monotonic ms).
    private var quiet: (ends: [Int64], sinceMs: Int64)?
    /// The topic that last started the quiet period again.
    private var grown = ""

    /// Returns the next steps.
    ///
    /// - Parameters:
    ///   - source: the last stable offsets and the end offsets, read after `progress`.
    ///   - omissions: the findings about the source's topics and ACLs; `nil` unless they were
    ///     examined while all topics were `syncing`.
    mutating func check(
        _ topics: [LinkContext.Topic], _ progress: LinkProgress,
        source: (stable: Offsets, ends: Offsets), omissions: [LinkFinding]?, groupShards: Int,
        link: LinkSettings, nowMs: Int64
    ) -> Outcome {
        let syncing = topics.filter { $0.state.phase == .syncing }
        var sums: [Int64] = []
        for topic in topics {
            let name = topic.image.name
            do throws(LinkFinding) {
                let unknown = LinkFinding(.waiting, name, "The source has no such topic.")
                let ends = try (source.ends[name] ?? .failure(unknown)).get()
                sums.append(ends.reduce(0, &+))
                if topic.state.phase == .syncing, topic.state.drainedEnds != sums.last {
                    let steps = syncing.map { LinkStep($0, to: .draining) }
                    return Outcome(steps: steps, waiting: Self.growing(name))
                }
                let stable = try (source.stable[name] ?? .failure(unknown)).get()
                try Self.checkDrained(name, try progress.settled(topic).get(), stable, ends)
            } catch {
                let kind = error.kind.isRejection ? error.kind : .waiting
                return Outcome(waiting: LinkFinding(kind, error.subject, error.message))
            }
        }
        guard syncing.count == topics.count else {
            if quiet?.ends != sums {
                let earlier = quiet?.ends.count == sums.count ? quiet?.ends : nil
                let index = zip(earlier ?? [], sums).map(!=).firstIndex(of: true)
                grown = index.map { topics[$0].image.name } ?? ""
                quiet = (sums, nowMs)
            }
            guard nowMs - (quiet?.sinceMs ?? nowMs) >= link.quietMs else {
                let message = "The source must not grow for \(link.quietMs) ms."
                let remedy = grown.isEmpty ? "" : " Stop the producers of this topic."
                return Outcome(waiting: LinkFinding(.waiting, grown, message + remedy))
            }
            let steps = zip(topics, sums).filter { $0.0.state.phase == .draining }
            return Outcome(steps: steps.map { LinkStep($0, to: .syncing, number: $1) })
        }
        var groups = progress.omittedGroups(syncing: topics, shards: groupShards)
        if PlantedBug.linkStaleOffsets.isPlanted { groups = groups ?? [] }
        guard let groups, let omissions else {
            return Outcome(
                waiting: LinkFinding(.waiting, "", "The groups' offsets are being copied."))
        }
        let transactions = topics.compactMap { Self.openTransaction(in: $0, progress) }
        return Self.seal(topics, leaving: transactions + omissions + groups, link)
    }

    /// The source's last stable offset hides a transaction whose records have expired there.
    private static func openTransaction(
        in topic: LinkContext.Topic, _ progress: LinkProgress
    ) -> LinkFinding? {
        let statuses = topic.image.partitions.compactMap { progress.status(of: $0.id, in: topic) }
        guard let open = statuses.flatMap(\.openTransactions).first else { return nil }
        let name = topic.image.name
        let message =
            "The transaction of producer \(open.producerID) from offset \(open.firstOffset) of "
            + "partition \(open.partition) has not ended, and a promotion would abort it. Wait "
            + "until it ends at the source."
        return LinkFinding(.waiting, name, message).about(.topic(name), in: [name])
    }

    /// Seals the topics if the operator has accepted every item that concerns them.
    static func seal(
        _ topics: [LinkContext.Topic], leaving findings: [LinkFinding], _ link: LinkSettings
    ) -> Outcome {
        let names = Set(topics.map(\.image.name))
        var left = findings.filter { $0.concerns(names, isWhole: link.mode == .promote) }
        let verdict = link.verdict
        if PlantedBug.linkIgnoredOmission.isPlanted { left = left.filter(verdict.accepts) }
        let unaccepted = left.filter { !verdict.accepts($0) }
        guard unaccepted.isEmpty else { return Outcome(unaccepted: unaccepted) }
        // Each step has all items, because any of the others may fail.
        let items = LinkVerdict.Items(left)
        return Outcome(
            steps: topics.map { topic in
                var step = LinkStep(topic, to: .sealing)
                step.items = items
                return step
            })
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
