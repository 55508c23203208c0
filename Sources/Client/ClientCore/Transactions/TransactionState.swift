import KafkaProtocol
import KafkaText
import KafkaWire

/// The state of a transactional producer.
///
/// The phases are `unprepared` (no producer id, or an unusable epoch) → `ready` → `open` → `ending`
/// → `ready`. An error makes an open transaction `abortable`, so that it can only be aborted. If an
/// abort leaves sequence numbers in doubt, the producer returns to `unprepared` to get a new epoch
/// under transaction version 1; newer clusters bump the epoch at the end of every transaction
/// (KIP-890). At most one coordinator request is in flight.
final class TransactionState {
    enum Phase {
        case unprepared
        case ready
        case open
        case abortable(ClientError)
        case ending(commits: Bool)
    }

    /// A caller that is waiting for the transaction to reach a phase.
    struct Wait {
        var waiter: UInt64
        var deadline: ClientInstant
        /// Whether to begin a transaction once the producer is ready.
        var opens = false
        /// The client's count of security failures when the wait started. The wait fails early only
        /// after a further one.
        var securityFailures = 0
    }

    /// Offsets to commit with the transaction.
    struct Offsets {
        var waiter: UInt64
        var deadline: ClientInstant
        var group: ConsumerGroupMetadata
        var offsets: [TopicPartition: CommittedOffset]
        /// The IDs of the topics that the offsets were read from, as far as they are known.
        var topicIDs: [TopicPartition: KafkaUUID]
        var coordinator: CoordinatorLookup
    }

    let id: String
    var phase = Phase.unprepared
    var coordinator: CoordinatorLookup
    /// Whether this transaction uses the KIP-890 protocol (`transaction.version` 2), in which
    /// brokers add partitions implicitly and bump the producer epoch when it ends.
    var raisesEpochs = false
    var participants: [PartitionQueue] = []
    var offsets: [Offsets] = []
    /// The groups that were added with AddOffsetsToTxn.
    var groups: UTF8Set = []
    /// Whether the coordinator may know of the transaction.
    var hasStarted = false
    /// Whether sequence numbers are in doubt, so that nothing more can be written in this epoch.
    var needsNewEpoch = false
    /// The producer id and epoch to send when requesting an epoch bump.
    var previous: (id: ProducerID, epoch: Int16)?
    /// Whether a coordinator request is in flight.
    var isBusy = false
    private(set) var notBefore: ClientInstant?
    private var failures = 0
    /// The callers that are waiting to initialize transactions or to begin one, in order.
    var beginnings: [Wait] = []
    /// The caller that is waiting for the commit or abort; `nil` if it is no longer waiting.
    var ending: Wait?

    init(id: String) {
        self.id = id
        coordinator = CoordinatorLookup(id, .transaction)
    }

    /// Whether records can be written.
    var isHealthy: Bool {
        switch phase {
        case .open, .ending(commits: true): true
        default: false
        }
    }
    var isCommitting: Bool { if case .ending(commits: true) = phase { true } else { false } }
    /// Whether the transaction has failed or is being aborted, so that its unsent records must be
    /// dropped.
    var isLost: Bool {
        switch phase {
        case .abortable, .ending(commits: false): true
        default: false
        }
    }
    var isOpen: Bool {
        switch phase {
        case .open, .abortable: true
        default: false
        }
    }

    /// The error with which a new record is rejected; `nil` if the transaction is open.
    var rejection: ClientError? {
        switch phase {
        case .open: nil
        case .abortable(let error): error
        default: .invalidState("transactional.id \(id) has no open transaction")
        }
    }

    func enlist(_ queue: PartitionQueue) {
        guard queue.enlistment == .none else { return }
        // With KIP-890, the partition's leader adds the partition to the transaction itself.
        queue.enlistment = raisesEpochs ? .done : .wanted
        participants.append(queue)
    }

    func maySend(_ queue: PartitionQueue) -> Bool { isHealthy && queue.enlistment == .done }

    /// Marks the transaction as failed, unless it has already failed or is being aborted.
    func markAbortable(_ error: ClientError) { if isHealthy { phase = .abortable(error) } }

    func isDue(_ now: ClientInstant) -> Bool {
        !isBusy && (notBefore.map { $0 <= now } ?? true)
    }
    /// Delays the retry of a failed coordinator request by `pause`, which receives the number of
    /// consecutive failures.
    func delay(_ now: ClientInstant, _ pause: (Int) -> Duration) {
        failures += 1
        notBefore = now + pause(failures)
    }
    func stepDone() {
        failures = 0
        notBefore = nil
    }

    /// Resets the state after the transaction has ended.
    func clear() {
        for queue in participants {
            queue.enlistment = .none
            queue.forgetGap()
        }
        participants = []
        offsets = []
        groups = []
        hasStarted = false
    }

    /// Returns the next deadline or end of a backoff.
    func nextWake(_ now: ClientInstant) -> ClientInstant? {
        var moments = [notBefore, coordinator.notBefore, ending?.deadline]
        moments += beginnings.map(\.deadline)
        for part in offsets { moments += [part.deadline, part.coordinator.notBefore] }
        return moments.compactMap { $0 }.filter { $0 > now }.min()
    }
}
