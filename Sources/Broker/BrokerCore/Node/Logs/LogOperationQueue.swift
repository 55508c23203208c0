import DequeModule
import KafkaWire
import LogStorage

/// The queue of partition file operations to run off the controller thread, because votes and
/// heartbeats must not wait for the creation of thousands of directories.
///
/// The steps of one partition (identified by name, that is, by its path on disk) run in order, one
/// at a time. Steps of different partitions run concurrently.
struct LogOperationQueue {
    private var waiting: [TopicPartition: [LogOperation]] = [:]
    /// The partitions with a queued step and none in progress, in the order of their first steps.
    private var ready = Deque<TopicPartition>()
    /// The partitions with a step in progress.
    private var busy: Set<TopicPartition> = []
    private var jobsInFlight = 0
    private var stepsWaiting = 0
    /// The replicas whose log creation is queued or in progress.
    private var creating: Set<ReplicaKey> = []

    /// The maximum number of concurrent jobs; the I/O threads are shared with other work.
    static let maxJobsInFlight = 8
    /// The maximum number of log opens, creations and deletions in one job for an I/O thread.
    static let maxStepsPerJob = 32
    /// Up to this many queued log creations and deletions run on the controller thread, so that a
    /// new topic's partitions exist by the time its creator gets the response. This takes a few
    /// milliseconds.
    static let maxInlineSteps = 64

    var isEmpty: Bool { stepsWaiting == 0 && jobsInFlight == 0 }
    /// Whether the queued log operations may run on the controller thread: there are few of them,
    /// and none is running on an I/O thread.
    var isSmall: Bool { jobsInFlight == 0 && stepsWaiting <= Self.maxInlineSteps }

    func isCreating(_ key: ReplicaKey) -> Bool { creating.contains(key) }

    mutating func add(_ step: LogOperation) {
        let name = step.name
        if let key = step.createdReplica { creating.insert(key) }
        if waiting[name, default: []].isEmpty, !busy.contains(name) { ready.append(name) }
        waiting[name, default: []].append(step)
        stepsWaiting += 1
    }

    /// Queues a step ahead of all other queued steps of the same partition.
    mutating func addFirst(_ step: LogOperation) {
        let name = step.name
        if waiting[name, default: []].isEmpty, !busy.contains(name) { ready.append(name) }
        waiting[name, default: []].insert(step, at: 0)
        stepsWaiting += 1
    }

    /// Returns the next runnable steps and marks them as in progress, or `nil` if there are none or
    /// the job limit is reached. Steps that fail `isWanted` are dropped.
    mutating func takeJob(_ isWanted: (LogOperation) -> Bool) -> [LogOperation]? {
        guard jobsInFlight < Self.maxJobsInFlight else { return nil }
        let limit = min(Self.maxStepsPerJob, max(1, stepsWaiting / Self.maxJobsInFlight))
        var steps: [LogOperation] = []
        while steps.count < limit, !ready.isEmpty {
            let name = ready.removeFirst()
            guard let step = takeStep(of: name, isWanted) else { continue }
            busy.insert(name)
            steps.append(step)
        }
        guard !steps.isEmpty else { return nil }
        jobsInFlight += 1
        return steps
    }

    private mutating func takeStep(
        of name: TopicPartition, _ isWanted: (LogOperation) -> Bool
    ) -> LogOperation? {
        while let step = waiting[name]?.first {
            waiting[name]?.removeFirst()
            stepsWaiting -= 1
            if isWanted(step) { return step }
            if let key = step.createdReplica { creating.remove(key) }
        }
        waiting[name] = nil
        return nil
    }

    /// Records the end of a job, which lets its partitions run their next steps.
    mutating func finished(_ steps: [LogOperation]) {
        jobsInFlight -= 1
        for step in steps {
            busy.remove(step.name)
            if let key = step.createdReplica { creating.remove(key) }
            if waiting[step.name]?.isEmpty == false {
                ready.append(step.name)
            } else {
                waiting[step.name] = nil
            }
        }
    }

    /// Removes and returns all queued steps, with no ordering guarantee between partitions.
    mutating func takeAll() -> [LogOperation] {
        let steps = waiting.sorted { $0.key < $1.key }.flatMap(\.value)
        self = LogOperationQueue()
        return steps
    }
}
