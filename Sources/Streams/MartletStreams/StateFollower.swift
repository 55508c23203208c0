import ClientCore
import CoreMetrics
import KafkaWire
import Logging
import MartletClient
import StreamsCore
import Synchronization

/// Applies changelog records to the stores of standby and restoring tasks. Active tasks keep
/// running in the meantime.
final class StateFollower {
    /// The committed input offsets and the changelog end offsets, which a task needs before it
    /// starts.
    private struct Start {
        let committed: [TopicPartition: CommittedOffset]
        let ends: [TopicPartition: Offset]
    }

    /// A task that starts once its stores are restored.
    private final class PendingTask: Sendable {
        let task: RunningTask
        /// The committed offsets, from their arrival until the lookup of the ends starts.
        let committed = Mutex<[TopicPartition: CommittedOffset]?>(nil)
        let start = Mutex<Result<Start, any Error>?>(nil)
        init(_ task: RunningTask) { self.task = task }
    }

    let reader: StateReader
    private let member: MemberRunner
    private var tasks: [TaskID: RunningTask] = [:]
    private var owners: [TopicPartition: RunningTask] = [:]
    private var wanted: [TaskID: PendingTask] = [:]
    private var restored = 0
    /// `nil` without a query endpoint, since only queries need the staleness of standbys.
    private let ages: StandbyStaleness?
    private let metrics: StreamsMetrics
    private let log: Logger
    private var nextProgress = ContinuousClock.now

    /// The interval between log lines that report restoration progress.
    static let progressInterval = Duration.seconds(5)

    init(
        _ settings: StreamsSettings, _ member: MemberRunner, _ metrics: StreamsMetrics,
        _ log: Logger
    ) throws(ClientError) {
        reader = try StateReader(settings, log)
        self.member = member
        self.metrics = metrics
        self.log = log
        ages = settings.server == nil ? nil : StandbyStaleness(reader)
    }

    var all: Set<TaskID> { Set(tasks.keys) }
    /// The tasks that are restoring in order to become active.
    var beginning: Set<TaskID> { Set(wanted.keys) }

    // MARK: Task assignment and revocation

    func follow(_ task: RunningTask) throws {
        tasks[task.id] = task
        try assign()
    }

    /// Schedules a task to start once it has reached the current end of its changelogs.
    func begin(_ id: TaskID) {
        guard let task = tasks[id], wanted[id] == nil else { return }
        if wanted.isEmpty { nextProgress = .now + Self.progressInterval }
        task.become(.restoring(remaining: nil))
        let new = PendingTask(task)
        wanted[id] = new
        Task { [member] in
            do {
                // Fetch the committed offsets first: the coordinator responds only after the
                // previous owner's last transaction has ended, so the changelogs are then complete.
                var committed = try await member.committed(task.partitions)
                let upstream = task.use { $0.upstreamPartitions }
                if committed.count < task.partitions.count, !task.changelogs.isEmpty,
                    !upstream.isEmpty
                {
                    committed.merge(try await member.committed(upstream)) { own, _ in own }
                }
                new.committed.withLock { $0 = committed }
            } catch { new.start.withLock { $0 = .failure(error) } }
        }
    }

    /// Starts one lookup of the changelog ends for all tasks whose committed offsets have arrived.
    func lookUpEnds(_ admin: Admin) {
        var due: [(pending: PendingTask, committed: [TopicPartition: CommittedOffset])] = []
        for pending in wanted.values {
            guard let committed = pending.committed.withLock({ $0.take() }) else { continue }
            if pending.task.changelogs.isEmpty {
                pending.start.withLock { $0 = .success(Start(committed: committed, ends: [:])) }
            } else {
                due.append((pending, committed))
            }
        }
        guard !due.isEmpty else { return }
        Task { [due, reader] in
            do {
                let changelogs = due.flatMap(\.pending.task.changelogs)
                let ends = try await reader.ends(of: changelogs, confirmedBy: admin)
                for (pending, committed) in due {
                    var own: [TopicPartition: Offset] = [:]
                    for id in pending.task.changelogs { own[id] = ends[id] }
                    pending.start.withLock { $0 = .success(Start(committed: committed, ends: own)) }
                }
            } catch {
                for (pending, _) in due { pending.start.withLock { $0 = .failure(error) } }
            }
        }
    }

    /// Cancels the start of tasks that the coordinator has since assigned to other members.
    func keepAsStandbys(_ ids: Set<TaskID>) {
        for id in ids { wanted.removeValue(forKey: id)?.task.become(.standby) }
    }

    func remove(_ ids: Set<TaskID>) throws -> [RunningTask] {
        let removed = ids.sorted().compactMap { tasks.removeValue(forKey: $0) }
        for id in ids { wanted[id] = nil }
        if !removed.isEmpty { try assign() }
        return removed
    }

    private func assign() throws {
        owners = [:]
        var positions: [TopicPartition: Offset] = [:]
        for task in tasks.values {
            for (partition, offset) in task.use({ $0.changelogs }) {
                owners[partition] = task
                positions[partition] = offset
            }
        }
        try reader.assign(positions)
    }

    // MARK: Changelogs

    /// Applies new changelog records.
    ///
    /// - Parameter retryInterval: how long to wait for records, and the maximum time to read.
    func read(_ retryInterval: Duration) async throws {
        guard !owners.isEmpty else {
            // No changelogs to read. Sleep only briefly: stateless tasks just wait for their
            // committed offsets.
            if retryInterval > .zero {
                try await Task.sleep(for: min(retryInterval, .milliseconds(2)))
            }
            return
        }
        let end = ContinuousClock.now + max(retryInterval, .milliseconds(10))
        var timeout = retryInterval
        while try await readNext(timeout) > 0, ContinuousClock.now < end { timeout = .zero }
        for task in tasks.values { try task.use { try $0.writeRestored() } }
        try ages?.update(tasks.values)
        reportProgress()
    }

    private func reportProgress() {
        let isDue = nextProgress <= .now
        if isDue { nextProgress = .now + Self.progressInterval }
        for (id, wanted) in wanted.sorted(by: { $0.key < $1.key }) {
            guard case .success(let start)? = wanted.start.withLock({ $0 }) else { continue }
            let reached = wanted.task.use { $0.changelogs }
            let remaining = start.ends.reduce(0) { sum, end in
                sum + Int(max(0, end.value - (reached[end.key] ?? Offset(0))))
            }
            wanted.task.become(.restoring(remaining: remaining))
            if isDue { log.info("restoring task \(id): \(remaining) changelog offsets remaining") }
        }
    }

    private func readNext(_ timeout: Duration) async throws -> Int {
        let count = try await reader.readNext(timeout) { record in
            let partition = TopicPartition(topic: record.topic, partition: record.partition)
            try owners[partition]?.use { try $0.restore(record) }
        }
        restored += count
        metrics.restored.increment(by: count)
        return count
    }

    /// Removes and returns the fully restored tasks, with their committed offsets.
    func takeComplete() throws -> [(RunningTask, [TopicPartition: CommittedOffset])] {
        var complete: [(RunningTask, [TopicPartition: CommittedOffset])] = []
        for (id, wanted) in wanted.sorted(by: { $0.key < $1.key }) {
            guard let start = try wanted.start.withLock({ $0 })?.get(),
                try reader.hasReached(start.ends)
            else { continue }
            try wanted.task.use { try $0.restored(from: start.committed, upTo: start.ends) }
            _ = try remove([id])
            let own = start.committed.filter { wanted.task.partitions.contains($0.key) }
            complete.append((wanted.task, own))
        }
        return complete
    }

    /// Returns the number of changelog records applied since the last call.
    func takeRestored() -> Int {
        defer { restored = 0 }
        return restored
    }

    /// Records in each task's storage that it is up to date with its changelogs.
    func settle(_ tasks: some Collection<RunningTask>) async throws {
        let ends = try await reader.ends(of: tasks.flatMap(\.changelogs))
        for task in tasks {
            try task.use { try $0.keep(ends.filter { task.changelogs.contains($0.key) }) }
        }
    }

    func close() async { await reader.close() }
}
