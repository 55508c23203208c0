import ConnectWorkerCore
import KafkaWire
import Logging
import MartletClient
import Synchronization

/// Keeps an internal topic in existence, and checks that it is compacted. The topic's clients never
/// create it, because a broker would do so without compaction.
final class TopicKeeper: Sendable {
    private struct State {
        /// When to repeat a failed creation; `nil` if none is outstanding.
        var nextCreation: ContinuousClock.Instant?
        /// The ID of the topic that has passed `check`.
        var checkedID: KafkaUUID?
        var problem: String?
    }

    /// The time between attempts to create a topic whose ACL is missing.
    private static let creationInterval = Duration.seconds(10)

    private let topic: StorageTopic
    private let isReplaceable: Bool
    private let admin: Admin
    private let log: Logger
    private let state = Mutex(State())

    /// - Parameters:
    ///   - isReplaceable: whether the topic is created again after a deletion.
    ///   - admin: a client of the user who writes to the topic.
    init(_ topic: StorageTopic, isReplaceable: Bool, _ admin: Admin, _ log: Logger) {
        self.topic = topic
        self.isReplaceable = isReplaceable
        self.admin = admin
        self.log = log
    }

    /// Why the last `inspect` found the topic unusable, or nil.
    var problem: String? { state.withLock { $0.problem } }

    /// Whether the last `inspect` found the topic missing, and it is not replaceable.
    var isLost: Bool { problem == loss.trace }

    /// The error for a deleted topic that is not replaceable.
    var loss: RunFailure {
        RunFailure(
            "the internal topic \(topic.name) was deleted, so this worker accepts no changes. Save "
                + "the configs of its connectors, restart all workers, and submit them again")
    }

    /// Creates the topic if it does not exist.
    ///
    /// - Parameter isOptional: whether a denied creation is only logged, and left to
    ///   `retryCreation`.
    /// - Throws: `RunFailure` if the topic is missing and cannot or may not be created.
    func create(_ admin: Admin, isOptional: Bool = false) async throws {
        guard topic.isCreated else {
            if try await admin.listTopics().contains(where: { $0.name == topic.name }) { return }
            throw RunFailure(
                "the internal topic \(topic.name) does not exist; create it with "
                    + "cleanup.policy=compact, or set \(StorageTopic.creationKey)=true")
        }
        do throws(ClientError) {
            let isNew = try await admin.createTopicIfMissing(
                topic.name, partitions: topic.partitions,
                replicationFactor: topic.replicationFactor, configs: topic.configs)
            if isNew { log.info("created topic \(topic.name)") }
        } catch {
            let problem = "cannot create topic \(topic.name): \(error)"
            if error.kafkaError == .invalidReplicationFactor {
                throw RunFailure(
                    "\(problem). Set \(topic.replicationFactorKey) to at most the number of brokers"
                )
            }
            guard error.isDenial else { throw error }
            guard !isOptional else {
                log.warning("\(problem)")
                return state.withLock { $0.nextCreation = .now }
            }
            throw RunFailure(
                "\(problem) Allow Create, Read and Write on it, or create it with "
                    + "cleanup.policy=compact and allow Read and Write")
        }
    }

    /// Repeats a failed creation if that is due. Returns whether the topic exists.
    func retryCreation() async -> Bool {
        guard let due = state.withLock({ $0.nextCreation }) else { return true }
        guard due <= .now else { return false }
        do {
            try await create(admin)
            state.withLock { $0.nextCreation = nil }
            return true
        } catch {
            log.warning("not writing to the internal topic \(topic.name): \(error)")
            state.withLock { $0.nextCreation = .now + Self.creationInterval }
            return false
        }
    }

    /// Throws `RunFailure` if the topic is not compacted.
    func check(_ admin: Admin) async throws {
        let resource = ConfigResource.topic(topic.name)
        let reply = try await admin.describeConfigs([resource], names: ["cleanup.policy"])
        guard case .success(let entries)? = reply[resource] else { return }
        let policy = entries.first { $0.name == "cleanup.policy" }?.value ?? "compact"
        guard policy == "compact" else {
            throw RunFailure(
                "the internal topic \(topic.name) has cleanup.policy=\(policy), which would delete "
                    + "the state of the Connect cluster; set it to compact"
            )
        }
    }

    /// Creates the topic again if it was deleted, and checks one that another client has created.
    /// Returns its partition count, or nil if that is unknown.
    func inspect() async -> Int? {
        guard await retryCreation() else { return nil }
        do {
            guard let found = try await admin.describeTopics([topic.name])[topic.name]?.get() else {
                return nil
            }
            if state.withLock({ $0.checkedID != found.id }) { try await check(admin) }
            state.withLock { $0.checkedID = found.id }
            report(nil)
            return found.partitions.count
        } catch let error as ClientError where error.isMissingTopic {
            await replace()
        } catch let error as RunFailure {
            report(error.trace)
        } catch {
            // The topic's reader and writer have this error too, and report it.
            log.debug("cannot describe the internal topic \(topic.name): \(error)")
        }
        return nil
    }

    private func replace() async {
        guard isReplaceable else { return report(loss.trace) }
        report("the internal topic \(topic.name) was deleted, and its records are lost")
        state.withLock { $0.nextCreation = .now }
        if await retryCreation() { report(nil) }
    }

    private func report(_ problem: String?) {
        let old = state.withLock { exchange(&$0.problem, with: problem) }
        if let problem, problem != old { log.error("\(problem)") }
    }
}
