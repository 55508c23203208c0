import ClusterController
import KafkaWire
import NodeStatus

/// One broker's work for one link (ADR 66): it copies the partitions that the broker leads and the
/// groups that it coordinates. The active broker with the lowest ID also supervises the link.
package final class LinkAgent {
    private let context: LinkContext
    private let records: RecordCopier
    private let groups: GroupCopier
    private let clamp: GroupClamp
    private let follower: SourceFollower
    private let watch: SourceWatch
    private let transitions: LocalTransitions
    private let publish: (BrokerLinkStatus) -> Void
    private var isRefreshDue = false
    private var logged: [LinkFinding] = []

    /// The interval of the status and of due work in ms, and that while a topic changes its phase.
    private static let tickMs: Int64 = 500
    private static let busyTickMs: Int64 = 100
    private static let maxFindings = 200

    /// Starts the work. `publish` receives the status at least twice per second.
    package init(
        _ settings: LinkSettings, host: any LinkHost, publish: @escaping (BrokerLinkStatus) -> Void
    ) {
        context = LinkContext(settings, host: host, tracksSettings: true)
        records = RecordCopier(context)
        groups = GroupCopier(context)
        clamp = GroupClamp(context)
        follower = SourceFollower(context)
        watch = SourceWatch(context)
        transitions = LocalTransitions(context)
        self.publish = publish
        context.after(ms: 0) { [self] in tick() }
    }

    /// Applies new metadata or local roles soon.
    package func viewChanged() {
        guard !isRefreshDue else { return }
        isRefreshDue = true
        context.after(ms: 0) { [self] in
            isRefreshDue = false
            records.reconcile()
        }
    }

    /// Ends all work, because the link was deleted.
    package func stop() { context.isStopped = true }

    private func tick() {
        var status = BrokerLinkStatus(link: context.settings.name)
        let active = context.image.brokers.values.first { $0.isActive }
        status.isSupervisor = active?.id == context.nodeID
        records.reconcile()
        status.partitions = records.maintain()
        groups.startIfDue()
        clamp.startIfDue()
        if status.isSupervisor {
            follower.startIfDue()
            transitions.startIfDue()
            watch.startIfDue()
            status.findings = transitions.findings + watch.findings + follower.findings
            status.unaccepted = Array(follower.unaccepted.prefix(BrokerLinkStatus.maxItems))
        }
        if status.isSupervisor { status.findings += context.expiredOffsets }
        status.findings = Array((status.findings + groups.findings).prefix(Self.maxFindings))
        status.groupsCopiedMs = groups.copiedMs
        status.finalCopy = groups.finalPass
        status.omissions = Array(groups.omissions.prefix(BrokerLinkStatus.maxItems))
        status.finalClamp = clamp.finalPass
        log(status.findings + status.omissions)
        publish(status)
        let isBusy = context.states.values.contains {
            $0.phase != .copying && $0.phase != .promoted
        }
        context.after(ms: isBusy ? Self.busyTickMs : Self.tickMs) { [self] in tick() }
    }

    /// Logs each finding once for as long as it lasts.
    private func log(_ findings: [LinkFinding]) {
        guard findings != logged else { return }
        var known = Set(logged.map(\.description))
        for finding in findings
        where finding.kind != .waiting && known.insert(finding.description).inserted {
            context.log(.warning, "\(finding)")
        }
        logged = findings
    }
}

/// Lets rounds of some work run one at a time, with a pause after each.
struct RoundSchedule {
    private var isRunning = false
    private var endedMs: Int64?

    /// The pause while a promotion waits for the work, in ms.
    static let urgentMs: Int64 = 200

    /// Starts a round unless one is running or ended less than `pauseMs` ago.
    mutating func start(_ now: ClockReading, pauseMs: Int64) -> Bool {
        guard !isRunning, idleMs(now) >= pauseMs else {
            return false
        }
        isRunning = true
        return true
    }

    /// Returns the time since the last round ended.
    func idleMs(_ now: ClockReading) -> Int64 { endedMs.map { now.monotonicMs - $0 } ?? .max }

    mutating func end(_ now: ClockReading) {
        isRunning = false
        endedMs = now.monotonicMs
    }
}
