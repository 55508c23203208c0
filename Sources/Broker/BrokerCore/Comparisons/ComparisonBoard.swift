import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import PartitionCells
import ReplicaComparison

/// Passes work to the broker's `ComparisonAgent`, which runs on the first event loop, and holds the
/// findings that it publishes. Any thread may use it.
final class ComparisonBoard: @unchecked Sendable {
    // Sendable: the variables are accessed only with `lock` held.

    /// Work for the agent.
    enum Message {
        case resume
        case pass([ComparedPartition], topic: String?, isRequested: Bool)
        /// A reassignment waits for the verdict of this partition.
        case compare(ComparedPartition)
        /// A peer's request. Its reply is kept for `takeReply`, and `waiter` is then woken.
        case request(ComparisonRequest, id: WaitTicket, waiter: WaitTicket)
    }

    /// The truncation of an outvoted replica, which the loop of its fetcher must start.
    struct Truncation {
        let key: ReplicaKey
        let fetcher: FetcherID
        let offset: Offset
    }

    /// The findings that the broker had stored when it started.
    let stored: ComparisonFindings
    private let directory: String
    private let environment: NodeEnvironment
    private let lock: any PartitionLock
    private var messages: [Message] = []
    private var truncations: [Int32: [Truncation]] = [:]
    private var replies: [WaitTicket: ComparisonReply] = [:]
    private var published: ComparisonStatus
    /// The number of `compare` messages of each partition that have no verdict yet.
    private var awaited: [ComparedPartition: Int] = [:]
    private var hasResumed: Bool
    private var exchangedBytes = 0

    /// Reads the findings that are stored in `directory`.
    init(directory: String, _ environment: NodeEnvironment) {
        self.directory = directory
        self.environment = environment
        lock = environment.makeLock()
        let (findings, fault) = ComparisonFindings.load(from: directory, environment.fileSystem)
        if let fault { environment.report(.scrub(.failed(reason: fault))) }
        stored = findings
        published = ComparisonStatus(findings: findings, isComparing: !findings.isEmpty)
        hasResumed = findings.isEmpty
    }

    // MARK: Work

    /// Whether stored findings wait for `resume`.
    var awaitsResume: Bool { lock.locked { !hasResumed } }

    /// Continues the work of the last run. `view` must be current. Returns the tickets to wake.
    func resume(_ view: BrokerView) -> [WaitTicket] {
        guard lock.locked({ !exchange(&hasResumed, with: true) }) else { return [] }
        let wakes = post(.resume)
        guard let pass = stored.pass else { return wakes }
        let isRequested = view.controller.brokerConfigs.text(.martletScrubRequest) != nil
        return wakes + startPass(topic: pass.topic, isRequested: isRequested, view)
    }

    /// Compares the replicated partitions of one topic or of all. Returns the tickets to wake.
    func startPass(topic: String?, isRequested: Bool, _ view: BrokerView) -> [WaitTicket] {
        if PlantedBug.blindScrub.isPlanted { return [] }
        // Brokers rarely start with the same partition if each takes those that it leads first.
        var led = [ComparedPartition]()
        var followed = [ComparedPartition]()
        for cell in view.allCells where topic == nil || cell.topicPartition.topic == topic {
            guard let image = view.partition(ReplicaKey(cell)), image.replicas.count > 1 else {
                continue
            }
            let partition = ComparedPartition(name: cell.topicPartition, topicID: cell.topicID)
            let leads = image.leader == view.settings.nodeID.rawValue
            if leads { led.append(partition) } else { followed.append(partition) }
        }
        guard !led.isEmpty || !followed.isEmpty else { return [] }
        return post(.pass(led + followed, topic: topic, isRequested: isRequested))
    }

    /// Compares a partition before any other. Returns the tickets to wake.
    func compare(_ partition: ComparedPartition) -> [WaitTicket] {
        lock.locked { awaited[partition, default: 0] += 1 }
        return post(.compare(partition))
    }

    /// Records that a `compare` message has its verdict.
    func compared(_ partition: ComparedPartition) {
        lock.locked { awaited[partition] = awaited[partition].flatMap { $0 > 1 ? $0 - 1 : nil } }
    }

    /// Returns whether every `compare` of the partition has its verdict, and no difference stands.
    func isEqual(_ partition: ComparedPartition) -> Bool {
        lock.locked {
            awaited[partition] == nil
                && published.findings.verdicts[partition]?.firstDifference == nil
        }
    }

    /// Queues a message. Returns the tickets to wake.
    func post(_ message: Message) -> [WaitTicket] {
        lock.locked { messages.append(message) }
        return [WaitTicket.comparisons]
    }

    /// Passes the queued messages to `body`. They count as work until it has returned.
    func deliver(_ body: (Message) -> Void) {
        let queued = lock.locked { messages }
        queued.forEach(body)
        lock.locked { messages.removeFirst(queued.count) }
    }

    /// Keeps the reply to a request.
    func reply(_ reply: ComparisonReply, to id: WaitTicket) {
        lock.locked { replies[id] = reply }
    }

    /// Removes and returns the reply to a request.
    func takeReply(to id: WaitTicket) -> ComparisonReply? {
        lock.locked { replies.removeValue(forKey: id) }
    }

    /// Queues a truncation for a loop. Returns the tickets to wake.
    func post(_ truncation: Truncation, to loop: Int32) -> [WaitTicket] {
        lock.locked { truncations[loop, default: []].append(truncation) }
        return [WaitTicket(loop: loop, request: WaitTicket.comparisons.request)]
    }

    /// Dequeues the truncations of a loop.
    func takeTruncations(of loop: Int32) -> [Truncation] {
        lock.locked { truncations.removeValue(forKey: loop) ?? [] }
    }

    // MARK: Findings

    /// The current findings, and whether comparisons are running or waiting.
    var status: ComparisonStatus {
        lock.locked {
            let hasWork = messages.contains { if case .request = $0 { false } else { true } }
            var status = published
            if hasWork || !hasResumed { status.isComparing = true }
            return status
        }
    }

    /// Replaces the status.
    func publish(_ status: ComparisonStatus) { lock.locked { published = status } }

    /// Writes the findings, and logs a failure. Blocks.
    func store(_ findings: ComparisonFindings) {
        do throws(FileError) { try findings.write(in: directory, environment.fileSystem) } catch {
            environment.report(.scrub(.failed(reason: error.description)))
        }
    }

    /// The result of `findStray`.
    enum StraySearch: Equatable {
        case found(path: String)
        case absent
        /// A log directory that may have the stray is offline or unreadable.
        case unknown
    }

    /// Searches for a partition's stray or, unless the partition `isAssigned` to this broker, for
    /// the log that is about to become one. Blocks.
    func findStray(
        of partition: TopicPartition, in directories: any DirectoryAccess, isAssigned: Bool,
        _ effects: inout BackgroundEffects
    ) -> StraySearch {
        // A long topic name is shortened in the name of a stray.
        let strayName = PartitionDirectoryName(partition, role: .stray, uniqueID: .zero)
        let statuses = directories.statuses()
        var result: StraySearch = statuses.allSatisfy { $0.error == .none } ? .absent : .unknown
        for directory in statuses where directory.error == .none {
            do throws(FileError) {
                // A listing can miss a directory that is being renamed.
                let current = "\(directory.path)/\(partition)"
                if !isAssigned, try environment.fileSystem.status(current) != nil {
                    return .found(path: current)
                }
                let stray = try environment.fileSystem.list(directory.path)
                    .compactMap { PartitionDirectoryName(parsing: $0) }
                    .filter { $0.role == .stray && $0.topicPartition == strayName.topicPartition }
                    .map(\.name).min()
                if let stray { return .found(path: "\(directory.path)/\(stray)") }
            } catch {
                effects.failures.append((directory.path, error))
                result = .unknown
            }
        }
        return result
    }

    /// Counts the bytes of a request or a reply.
    func countExchanged(_ bytes: Int) { lock.locked { exchangedBytes += bytes } }

    /// The status as metrics.
    var families: [MetricFamily] {
        let (verdicts, bytes) = lock.locked { (published.findings.verdicts.values, exchangedBytes) }
        return [
            MetricFamily(
                MetricName("martlet_scrub_differing_partitions"), .gauge,
                "Partitions of this broker whose replicas have different records.",
                verdicts.count { !$0.differences.isEmpty }),
            MetricFamily(
                MetricName("martlet_scrub_uncompared_partitions"), .gauge,
                "Partitions of this broker whose last comparison skipped a replica.",
                verdicts.count { !$0.skipped.isEmpty }),
            MetricFamily(
                MetricName("martlet_scrub_exchanged_bytes_total"), .counter,
                "Bytes of the requests and replies of comparisons that this broker coordinated.",
                bytes),
        ]
    }
}
