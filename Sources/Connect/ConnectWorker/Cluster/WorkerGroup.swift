import KafkaText
package import ClientCore
package import KafkaWire

/// What a worker knows as a member of its group, and what it tells the others: without the requests
/// that carry it.
package struct WorkerGroup: Sendable {
    package struct Settings: Sendable {
        /// Where the worker's REST API is, `http://HOST:PORT/`.
        package var url: String
        /// `connect.protocol`
        package var kind: WorkerProtocol
        /// `scheduled.rebalance.max.delay.ms`
        package var longestDelay: Duration

        package init(
            url: String, kind: WorkerProtocol = .sessioned, longestDelay: Duration = .seconds(300)
        ) {
            self.url = url
            self.kind = kind
            self.longestDelay = longestDelay
        }
    }

    /// What the leader knows of the generation.
    package struct Leadership: Sendable, Equatable {
        /// Addresses of the workers, by what they run.
        package var connectors = UTF8Dictionary<String>()
        package var tasks: [TaskID: String] = [:]
        /// What waits for a lost worker.
        package var waiting = WorkerShare()
    }

    package let settings: Settings
    package var catalog = ClusterCatalog()
    /// What the worker has, as far as the group is concerned.
    package private(set) var share = WorkerShare()
    package private(set) var assignment: WorkerAssignment?
    /// Nil for workers that do not lead.
    package private(set) var leadership: Leadership?
    private var assignor: ShareAssignor
    /// The protocol of the last generation.
    package private(set) var kind: WorkerProtocol

    package init(_ settings: Settings) {
        self.settings = settings
        kind = settings.kind
        assignor = ShareAssignor(longestDelay: settings.longestDelay)
    }

    /// The protocols that the worker can take part in, with its metadata for each.
    package func offers() throws(WireError) -> [(name: String, metadata: [UInt8])] {
        var allocation = assignment
        allocation?.isOutdated = false
        allocation?.given = share
        allocation?.revoked = WorkerShare()
        allocation?.delayMs = 0
        let metadata = WorkerMetadata(
            url: settings.url, configOffset: catalog.offset, allocation: allocation)
        return try settings.kind.offered.map { kind throws(WireError) in
            (kind.name, try metadata.encoded(for: kind))
        }
    }

    /// The worker has nothing any more, or is about to.
    package mutating func giveUp() { share = WorkerShare() }

    /// Takes in that somebody else leads.
    package mutating func follow(_ kind: WorkerProtocol) {
        self.kind = kind
        leadership = nil
        assignor.forget()
    }

    /// Decides who runs what, as the leader.
    ///
    /// - Parameters:
    ///   - members: with what they have told.
    ///   - mayWait: whether more of the config topic may still come.
    /// - Returns: what to tell each; nil while the leader has read less of the config topic than
    ///   others.
    package mutating func assign(
        _ members: [(id: String, metadata: [UInt8])], leaderID: String, _ kind: WorkerProtocol,
        mayWait: Bool, now: ClientInstant
    ) throws(WireError) -> [(memberID: String, assignment: [UInt8])]? {
        self.kind = kind
        let told = try members.map { member throws(WireError) in
            (id: member.id, metadata: try WorkerMetadata(member.metadata))
        }
        let newest = told.map(\.metadata.configOffset).max() ?? -1
        var common = WorkerAssignment()
        common.leaderID = leaderID
        common.leaderURL = settings.url
        common.configOffset = max(newest, catalog.offset)
        guard catalog.offset >= newest else {
            guard !mayWait else { return nil }
            common.isOutdated = true
            leadership = Leadership()
            return try told.map { one throws(WireError) in
                (one.id, try common.encoded(for: kind))
            }
        }
        let workers = told.map { one in
            ShareAssignor.Worker(
                id: one.id, url: one.metadata.url,
                share: kind == .eager ? .init() : one.metadata.allocation?.given ?? .init())
        }
        if kind == .eager { assignor.forget() }
        let plan = assignor.assign(workers, all: catalog.all, now: now)
        lead(waiting: plan.waiting)
        if plan.delay > .zero { common.delayMs = max(1, plan.delay.wholeMilliseconds) }
        return try workers.map { worker throws(WireError) in
            var own = common
            own.given = plan.given[worker.id] ?? .init()
            own.revoked = plan.revoked[worker.id] ?? .init()
            return (worker.id, try own.encoded(for: kind))
        }
    }

    private mutating func lead(waiting: WorkerShare) {
        var leadership = Leadership()
        leadership.waiting = waiting
        for worker in assignor.workers {
            for name in worker.share.connectors { leadership.connectors[name] = worker.url }
            for task in worker.share.tasks { leadership.tasks[task] = worker.url }
        }
        self.leadership = leadership
    }

    /// Takes up what the leader has decided.
    package mutating func take(_ bytes: [UInt8]) throws(WireError) {
        let new = try WorkerAssignment(bytes)
        assignment = new
        guard !new.isOutdated else { return }
        share = kind == .eager ? new.given : share.subtracting(new.revoked).union(new.given)
    }

    /// Whether the group has to share anew: there are connectors or tasks that the leader did not
    /// know of, or the worker has given something up for others.
    package var isOutdated: Bool {
        guard let assignment else { return true }
        return catalog.changedAt > assignment.configOffset || !assignment.revoked.isEmpty
            || assignment.isOutdated
    }
}
