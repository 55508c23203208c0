package import ClientCore
import KafkaText
package import KafkaWire

/// A worker's group state and the protocol payloads that it exchanges, independent of the requests
/// that carry them.
package struct WorkerGroup: Sendable {
    package struct Settings: Sendable {
        /// The URL of the worker's REST API: `http://HOST:PORT/`.
        package var url: String
        /// `connect.protocol`
        package var kind: WorkerProtocol
        /// `scheduled.rebalance.max.delay.ms`
        package var maxDelay: Duration

        package init(
            url: String, kind: WorkerProtocol = .sessioned, maxDelay: Duration = .seconds(300)
        ) {
            self.url = url
            self.kind = kind
            self.maxDelay = maxDelay
        }
    }

    /// The leader's view of the current generation.
    package struct Leadership: Sendable, Equatable {
        /// The URL of each connector's owner.
        package var connectors = UTF8Dictionary<String>()
        package var tasks: [TaskID: String] = [:]
        /// The connectors and tasks that stay unassigned while their departed worker may return.
        package var waiting = WorkSet()
    }

    package let settings: Settings
    package var configured = ConfiguredWork()
    /// The work that the group has assigned to this worker.
    package private(set) var share = WorkSet()
    package private(set) var assignment: WorkerAssignment?
    /// Nil unless this worker is the leader.
    package private(set) var leadership: Leadership?
    private var assignor: ConnectAssignor
    /// The protocol of the last generation.
    package private(set) var kind: WorkerProtocol

    package init(_ settings: Settings) {
        self.settings = settings
        kind = settings.kind
        assignor = ConnectAssignor(maxDelay: settings.maxDelay)
    }

    /// Returns the supported protocols, each with the worker's JoinGroup metadata.
    package func offers() throws(WireError) -> [(name: String, metadata: [UInt8])] {
        var allocation = assignment
        allocation?.isOutdated = false
        allocation?.given = share
        allocation?.revoked = WorkSet()
        allocation?.delayMs = 0
        let metadata = WorkerMetadata(
            url: settings.url, configOffset: configured.offset, allocation: allocation)
        return try settings.kind.offered.map { kind throws(WireError) in
            (kind.name, try metadata.encoded(for: kind))
        }
    }

    /// Clears the worker's assignment, because all of its connectors and tasks have stopped or are
    /// about to.
    package mutating func releaseAll() { share = WorkSet() }

    /// Forgets the last generation, after the worker has left the group.
    mutating func reset() {
        assignment = nil
        follow(settings.kind)
    }

    /// Records that another worker is the leader.
    package mutating func follow(_ kind: WorkerProtocol) {
        self.kind = kind
        leadership = nil
        assignor.forget()
    }

    /// Computes the assignments as the leader.
    ///
    /// - Parameters:
    ///   - members: the members with their JoinGroup metadata.
    ///   - mayWait: whether the leader may still wait to catch up with the config topic.
    /// - Returns: each member's assignment, or nil while the leader waits because it is behind
    ///   another member.
    package mutating func assign(
        _ members: [(id: String, metadata: [UInt8])], leaderID: String, _ kind: WorkerProtocol,
        mayWait: Bool, now: ClientInstant
    ) throws(WireError) -> [(memberID: String, assignment: [UInt8])]? {
        self.kind = kind
        let decoded = try members.map { member throws(WireError) in
            (id: member.id, metadata: try WorkerMetadata(member.metadata))
        }
        let newest = decoded.map(\.metadata.configOffset).max() ?? -1
        var common = WorkerAssignment()
        common.leaderID = leaderID
        common.leaderURL = settings.url
        common.configOffset = max(newest, configured.offset)
        guard configured.offset >= newest else {
            guard !mayWait else { return nil }
            common.isOutdated = true
            leadership = Leadership()
            return try decoded.map { one throws(WireError) in
                (one.id, try common.encoded(for: kind))
            }
        }
        let workers = decoded.map { one in
            ConnectAssignor.Worker(
                id: one.id, url: one.metadata.url,
                share: kind == .eager ? .init() : one.metadata.allocation?.given ?? .init())
        }
        if kind == .eager { assignor.forget() }
        let plan = assignor.assign(workers, all: configured.all, now: now)
        lead(waiting: plan.waiting)
        if plan.delay > .zero { common.delayMs = max(1, plan.delay.wholeMilliseconds) }
        return try workers.map { worker throws(WireError) in
            var own = common
            own.given = plan.given[worker.id] ?? .init()
            own.revoked = plan.revoked[worker.id] ?? .init()
            return (worker.id, try own.encoded(for: kind))
        }
    }

    private mutating func lead(waiting: WorkSet) {
        var leadership = Leadership()
        leadership.waiting = waiting
        for worker in assignor.workers {
            for name in worker.share.connectors { leadership.connectors[name] = worker.url }
            for task in worker.share.tasks { leadership.tasks[task] = worker.url }
        }
        self.leadership = leadership
    }

    /// Applies the assignment received from the leader.
    package mutating func take(_ bytes: [UInt8]) throws(WireError) {
        let new = try WorkerAssignment(bytes)
        assignment = new
        guard !new.isOutdated else { return }
        share = kind == .eager ? new.given : share.subtracting(new.revoked).union(new.given)
    }

    /// Whether the leader assigned nothing because it was behind in the config topic, and this
    /// worker has not reached the reported offset either. It must not rejoin until it has.
    var mustCatchUp: Bool {
        assignment.map { $0.isOutdated && configured.offset < $0.configOffset } ?? false
    }

    /// Whether the worker must rejoin the group: the set of connectors and tasks changed after the
    /// leader's assignment, the assignment revoked work that others must take over, or the leader
    /// was behind in the config topic.
    package var isOutdated: Bool {
        guard let assignment else { return true }
        return configured.changedAt > assignment.configOffset || !assignment.revoked.isEmpty
            || assignment.isOutdated
    }
}
