import ClusterController
import KafkaCoordinators
import KafkaText
import KafkaWire
import NodeStatus

/// Copies the offsets of the groups that this broker coordinates, and finds the groups whose
/// positions do not carry over (ADR 83).
///
/// A round reads the stored offsets, then the source's, then the local logs' bounds, and commits
/// the differences. Only a round without any failure counts as a pass.
final class GroupCopier {
    private(set) var findings: [LinkFinding] = []
    /// The end of the last round that left no offset for a later one, in ms since 1970.
    private(set) var copiedMs: Int64?
    /// The last round, unless it has failed.
    private(set) var finalPass: BrokerLinkStatus.GroupPass?
    /// The groups that `finalPass` did not carry over.
    private(set) var omissions: [LinkFinding] = []
    private let context: LinkContext
    private let client: SourceClient
    private let memory = GroupMemory()
    private var schedule = RoundSchedule()
    private var last: GroupRound?
    /// The fingerprint of the topics that were being promoted when the last round started.
    private var promotion: Int64 = 0

    /// The pause between rounds during a promotion, or after an offset was postponed, in ms.
    private static let repeatMs: Int64 = 1000

    init(_ context: LinkContext) {
        self.context = context
        client = SourceClient(context)
    }

    func startIfDue() {
        let settings = context.settings
        let shards = context.groupShards
        let topics = context.topics { $0.copies }
        guard settings.copiesGroups, !settings.isPaused, !shards.isEmpty, !topics.isEmpty else {
            let isIdle = !settings.isPaused && !shards.isEmpty
            if settings.isPaused { memory.isInterrupted = true }
            finalPass = isIdle ? GroupRound([], shards: shards).pass : nil
            omissions = []
            findings = []
            return
        }
        let round = GroupRound(topics, shards: shards)
        let promoted = topics.filter { $0.state.phase != .copying }
        let fingerprint = LinkProgress.fingerprint(promoted)
        var pauseMs = settings.syncIntervalMs
        if !promoted.isEmpty || last?.needsRetry == true { pauseMs = min(pauseMs, Self.repeatMs) }
        if round.isFinal, round.pass != finalPass { pauseMs = RoundSchedule.urgentMs }
        // The quiet period of the groups runs alongside that of the records.
        if fingerprint != promotion { pauseMs = 0 }
        guard schedule.start(context.host.now, pauseMs: pauseMs) else { return }
        if fingerprint != promotion { memory.probed = [:] }
        promotion = fingerprint
        run(round) { [self] in finish(round) }
    }

    private func run(_ round: GroupRound, then: @escaping () -> Void) {
        context.storedOffsets(in: Set(round.topics.keys), shards: round.pass.shards) {
            [self] stored in
            guard let stored else {
                round.fail(nil)
                return then()
            }
            for offset in stored
            where offset.origin >= 0 || !PlantedBug.linkOverwrittenCommit.isPlanted {
                round.stored[offset.group, default: [:]][offset.partition] = offset
            }
            client.metadata(of: round.isFinal ? nil : []) { [self] result in
                switch result {
                case .success(let cluster): copy(from: cluster, round, then: then)
                case .failure(let failure):
                    round.fail(failure)
                    then()
                }
            }
        }
    }

    /// A final round counts only if the source's coordinators are the same before and after it.
    private func copy(from cluster: SourceCluster, _ round: GroupRound, then: @escaping () -> Void)
    {
        func confirm(_ next: @escaping () -> Void) {
            guard round.isFinal else { return next() }
            // The link may be denied the first.
            let names = [TopicName.consumerOffsets] + round.syncing.map(\.image.name)
            client.confirmLeaders(of: names, in: cluster) { doubt in
                if doubt != nil { round.fail(doubt) }
                next()
            }
        }
        confirm { [self] in
            GroupReader(round, cluster, memory, context, client).read { [self] fetched in
                let history = SharedHistory(
                    round: round, sourceClusterID: cluster.id, isInterrupted: memory.isInterrupted,
                    context: context, client: client)
                let writer = GroupWriter(
                    round: round, history: history, memory: memory, context: context)
                writer.write(fetched) { confirm(then) }
            }
        }
    }

    private func finish(_ round: GroupRound) {
        schedule.end(context.host.now)
        round.inherit(last?.reasons ?? [:])
        round.stored = [:]
        last = round
        for reason in round.reasons.keys where reason.omission.kind == .waiting {
            memory.probed[reason.group.string] = nil
        }
        let isCurrent = round.isComplete && round.postponed.isEmpty
        if isCurrent { copiedMs = context.host.now.wallMs }
        if isCurrent || !round.failures.isEmpty { memory.isInterrupted = !isCurrent }
        let counts = round.isComplete && !needsVerdict(round)
        findings = round.failures + round.alarms
        finalPass = counts ? round.pass : nil
        omissions = counts ? round.omissions : []
    }

    /// A supervisor that runs 0.2.0 ignores omissions, so the pass is withheld for those that
    /// delayed a promotion in that version.
    private func needsVerdict(_ round: GroupRound) -> Bool {
        round.isFinal && !context.host.controller.storesLinkVerdicts
            && round.reasons.keys.contains {
                $0.omission == .transactionAtSource || $0.omission.kind == .denied
                    || $0.omission.kind == .incompatible
            }
    }
}
