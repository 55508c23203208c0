import MartletClient
import ToolSupport

/// Executes a plan, several partitions at a time, and displays its progress.
///
/// Progress is derived solely from the cluster, so rerunning the same plan resumes after any
/// interruption.
struct RebalanceExecution {
    struct Settings {
        /// The bytes per second that each broker may copy; `nil` for no limit.
        var throttle: Int64?
        /// The maximum number of partitions reassigned at the same time.
        var concurrency = 50
        /// The polling interval, in milliseconds.
        var pollMilliseconds = 500
        /// How long to retry transient failures, in milliseconds.
        var retryTimeoutMilliseconds = 120_000
    }

    /// The partitions of a reassignment plan, classified by the state of their reassignment.
    struct Progress: Equatable {
        /// The partitions that already have their planned replicas, and those that have been
        /// deleted.
        var done: Set<TopicPartition> = []
        /// The partitions being reassigned to their planned replicas.
        var inProgress: [TopicPartition: OngoingReassignment] = [:]
        /// The partitions whose reassignment has not started.
        var waiting: ArraySlice<TopicPartition> = []
        /// Partitions that do not exist any more.
        var gone: [TopicPartition] = []
        /// The partitions being reassigned to replicas other than the planned ones.
        var diverted: [TopicPartition] = []

        init(
            _ plan: ReassignmentPlan, _ current: [TopicPartition: [Int32]],
            _ ongoing: [TopicPartition: OngoingReassignment]
        ) {
            for (partition, target) in plan.replicas.sorted(by: { $0.key < $1.key }) {
                guard let replicas = current[partition] else {
                    gone.append(partition)
                    done.insert(partition)
                    continue
                }
                if let one = ongoing[partition] {
                    track(partition, one, target)
                } else if replicas == target {
                    done.insert(partition)
                } else {
                    waiting.append(partition)
                }
            }
        }

        /// Applies the reassignments in progress, without the cost of describing the plan's topics.
        /// A reassignment that has ended counts as done, although it may have been cancelled.
        ///
        /// - Parameter started: the number of waiting partitions that have been started.
        mutating func update(
            started: Int, _ ongoing: [TopicPartition: OngoingReassignment],
            targets: [TopicPartition: [Int32]]
        ) {
            done.formUnion(inProgress.keys)
            done.formUnion(waiting.prefix(started))
            waiting = waiting.dropFirst(started)
            inProgress = [:]
            diverted = []
            var hasOthers = false
            for (partition, one) in ongoing.sorted(by: { $0.key < $1.key }) {
                guard let target = targets[partition] else { continue }
                if done.remove(partition) == nil { hasOthers = true }
                track(partition, one, target)
            }
            // Another client has started partitions that were waiting.
            if hasOthers { waiting = waiting.filter { ongoing[$0] == nil }[...] }
        }

        private mutating func track(
            _ partition: TopicPartition, _ one: OngoingReassignment, _ target: [Int32]
        ) {
            if Set(one.replicas).subtracting(one.removing) == Set(target) {
                inProgress[partition] = one
            } else {
                diverted.append(partition)
            }
        }

        /// Throws if another reassignment is moving one of the partitions to different brokers.
        func checkNotDiverted() throws(Failure) {
            guard !diverted.isEmpty else { return }
            throw Failure(
                "Another reassignment is moving "
                    + "\(diverted.map(\.description).joined(separator: ", ")) to "
                    + "brokers that differ from the plan.",
                remedy: "Wait for it to complete, or cancel it; martlet reassign-partitions "
                    + "--list shows it.")
        }
    }

    private let plan: ReassignmentPlan
    /// The planned replicas of each partition.
    private let targets: [TopicPartition: [Int32]]
    private let console: Console
    private let queries: ReassignmentQueries
    private let rebalancing: RebalanceQueries
    private let throttles: ReplicationThrottles

    init(_ plan: ReassignmentPlan, _ cluster: AdminSession, _ console: Console) {
        self.plan = plan
        targets = plan.replicas
        self.console = console
        queries = ReassignmentQueries(cluster)
        rebalancing = RebalanceQueries(cluster)
        throttles = ReplicationThrottles(cluster, console)
    }

    /// Queries the state of each planned reassignment. Throws if another reassignment is moving one
    /// of the partitions to different brokers.
    func progress() throws -> Progress {
        // List the reassignments first, so that one that completes between the two requests is seen
        // as done.
        let ongoing = try queries.ongoing()
        let current = try queries.replicas(ofTopics: plan.topicNames)
        let progress = Progress(plan, current, ongoing)
        try progress.checkNotDiverted()
        return progress
    }

    // MARK: Execute

    /// Executes the plan. Returns false if it was interrupted.
    func run(_ settings: Settings) throws -> Bool {
        try plan.checkForExecution()
        var progress = try progress()
        for partition in progress.gone {
            console.print("Partition \(partition) no longer exists; skipping it.")
        }
        try limit(progress, settings)
        let tails = try retrying(settings) { try rebalancing.tailBytes() }
        var display = RebalanceDisplay(plan, console, tails: tails)
        Interruption.watch()
        while progress.done.count < plan.targets.count {
            guard !Interruption.isRequested else { return false }
            try fill(&progress, settings)
            Clocks.pause(milliseconds: settings.pollMilliseconds)
            try update(&progress, started: 0, settings)
            // Compare the actual replicas with the plan once all reassignments have ended.
            if progress.done.count == plan.targets.count {
                progress = try retrying(settings) { try self.progress() }
            }
            try retrying(settings) {
                let sizes = try queries.sizes(of: display.places(progress))
                display.show(progress, sizes)
            }
        }
        display.end(progress)
        try finish(settings)
        return true
    }

    private func limit(_ progress: Progress, _ settings: Settings) throws {
        guard let rate = settings.throttle, progress.done.count < plan.targets.count else { return }
        let current = try queries.replicas(ofTopics: plan.topicNames)
        let rest = plan.replicas.filter { !progress.done.contains($0.key) }
        let moves = ReplicationThrottles.moves(
            ongoing: progress.inProgress, targets: rest, current: current
        ).filter { !$0.value.destinations.isEmpty }
        try throttles.limit(moves, to: rate, online: Set(try queries.brokers().map(\.id)))
    }

    /// Starts waiting reassignments up to the concurrency limit, for at most one polling interval.
    /// Those that copy nothing complete immediately and are replaced.
    private func fill(_ progress: inout Progress, _ settings: Settings) throws {
        let deadline = Deadline(milliseconds: settings.pollMilliseconds)
        repeat {
            let room = max(0, settings.concurrency - progress.inProgress.count)
            let next = progress.waiting.prefix(room)
            guard !next.isEmpty else { return }
            try retrying(settings) { try start(next) }
            try update(&progress, started: next.count, settings)
        } while !deadline.hasPassed && !Interruption.isRequested
    }

    private func update(_ progress: inout Progress, started: Int, _ settings: Settings) throws {
        let ongoing = try retrying(settings) { try queries.ongoing() }
        progress.update(started: started, ongoing, targets: targets)
        try progress.checkNotDiverted()
    }

    private func start(_ partitions: ArraySlice<TopicPartition>) throws {
        var next: [TopicPartition: [Int32]?] = [:]
        for partition in partitions { next[partition] = targets[partition] }
        let failures = try queries.alter(next, allowsReplicationFactorChange: true).filter {
            $0.error.kafkaError != .unknownTopicOrPartition
        }
        guard failures.isEmpty else {
            throw Failure(
                "Some partitions cannot be moved:\n"
                    + Reassignment.lines(failures),
                remedy: "Create a new plan.")
        }
    }

    /// Runs `body`, retrying transient errors such as unreachable brokers until the timeout.
    private func retrying<Value>(
        _ settings: Settings, _ body: () throws -> Value
    ) throws -> Value {
        let deadline = Deadline(milliseconds: settings.retryTimeoutMilliseconds)
        while true {
            do { return try body() } catch let error as ClientError {
                guard error.isTransient, !deadline.hasPassed, !Interruption.isRequested else {
                    throw error
                }
                Clocks.pause(milliseconds: settings.pollMilliseconds)
            }
        }
    }

    private func finish(_ settings: Settings) throws {
        let notes = try retrying(settings) { try rebalancing.electPreferred(plan.partitions) }
        for note in notes { console.error(note) }
        try retrying(settings) {
            try throttles.clear(plan, brokers: try queries.brokers().map(\.id))
        }
    }

    // MARK: Verify, cancel

    /// Prints the plan's progress and returns whether it is complete. If so, removes the throttles.
    func verify() throws -> Bool {
        let progress = try progress()
        let gone = Set(progress.gone)
        for (partition, target) in targets.sorted(by: { $0.key < $1.key }) {
            let names = target.map(String.init).joined(separator: ",")
            let state =
                if gone.contains(partition) {
                    "no longer exists"
                } else if progress.done.contains(partition) {
                    "is on \(names)"
                } else if let one = progress.inProgress[partition] {
                    "is being copied to \(one.adding.map(String.init).joined(separator: ","))"
                } else {
                    "is waiting to be moved to \(names)"
                }
            console.print("\(partition) \(state).")
        }
        let isDone = progress.done.count == plan.targets.count
        console.print(
            "\(progress.done.count) of "
                + "\(Formatting.count(plan.targets.count, "partition")) done, "
                + "\(progress.inProgress.count) in progress.")
        if isDone { try throttles.clear(plan, brokers: try queries.brokers().map(\.id)) }
        return isDone
    }

    /// Cancels the reassignments in progress. Those partitions keep their original replicas.
    func cancel() throws {
        let active = try progress().inProgress.keys.sorted()
        let none: [TopicPartition: [Int32]?] = Dictionary(
            uniqueKeysWithValues: active.map { ($0, nil) })
        let failures = try queries.alter(none, allowsReplicationFactorChange: true).filter {
            $0.error.kafkaError != .noReassignmentInProgress
        }
        guard failures.isEmpty else {
            throw Failure(
                "Cannot cancel the reassignment of these partitions:\n"
                    + Reassignment.lines(failures))
        }
        console.print(
            "Cancelled the reassignment of \(Formatting.count(active.count, "partition")).")
        try throttles.clear(plan, brokers: try queries.brokers().map(\.id))
    }
}
