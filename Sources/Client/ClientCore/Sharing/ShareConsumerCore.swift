import KafkaProtocol
import KafkaText
import KafkaWire

/// The state machine of a share consumer (KIP-932), without sockets, threads or a clock.
///
/// It acquires records for the readers that are waiting, and a few more if the application is fast
/// (ADR 40). Every acquired offset is delivered, acknowledged as a gap, or left to be delivered
/// again. Every acknowledgement of the application has exactly one result.
package struct ShareConsumerCore: ClientMachine {
    /// The results that the state machine emits to its I/O layer.
    package enum Output: Sendable {
        /// Ends the wait of a reader. It has no records if it timed out or was cancelled, or if the
        /// consumer has stopped.
        case records(UInt64, Result<[AcquiredRecord], ClientError>)
        /// The result of `acknowledge`, `flush` or `close`, with the caller's waiter id.
        case finished(UInt64, ClientError?)
        /// The result of the application's acknowledgements for one partition.
        case acknowledged(AcknowledgementResult)
        /// Locks of this partition could not be renewed automatically, and will expire.
        case renewalFailed(TopicPartition, ClientError)
        /// The consumer has been retrying a broker or a topic for seconds, and continues.
        case waiting(subject: String, reason: String)
        /// The subject of a `waiting` output is available, or is no longer needed.
        case waitEnded(subject: String)
    }

    /// A request of the application for records.
    package struct Reader: Sendable {
        var count: Int
        var renews: Bool

        /// - Parameters:
        ///   - count: the maximum number of records.
        ///   - renews: whether their locks are renewed automatically after the delivery.
        package init(count: Int, renews: Bool) {
            self.count = count
            self.renews = renews
        }
    }

    enum Tag {
        case group(GroupCall)
        case session(BrokerID)
    }

    /// How long a closing consumer tries to reach its group coordinator.
    private static let leaveTimeout = Duration.seconds(5)

    let settings: ShareConsumerSettings
    var network: Network<Tag>
    var membership: ShareMembership
    var sessions: [BrokerID: ClientShareSession] = [:]
    var locks = RecordLocks()
    var pace = ProcessingPace()
    /// The partitions that are not fetched because of an error, and their consecutive failures.
    var backoffs: [SharedPartition: (until: ClientInstant, failures: Int)] = [:]
    /// The source of acquisition and acknowledgement numbers.
    var nextNumber: UInt64 = 1
    /// The first failure of an enqueued acknowledgement since the last flush.
    var unreportedFailure: ClientError?
    var outputs: [Output] = []
    private var readers: [(id: UInt64, reader: Reader, deadline: ClientInstant?)] = []
    /// The pending flushes, each of which covers the acknowledgements below a number.
    private var flushes: [(id: UInt64, before: UInt64)] = []
    private var closers: [UInt64] = []
    private var errors: [ClientError] = []
    private var reportedSecurityFailures = 0
    private var problems = ShareProblems()
    /// Whether the consumer acquires and delivers no more records.
    package private(set) var isStopped = false
    /// When a closing consumer stops trying to leave its group; `nil` until it is closed.
    private(set) var leaveDeadline: ClientInstant?
    /// Whether the connections are closed for good.
    package private(set) var isShutDown = false
    package private(set) var nextWake: ClientInstant?

    /// Creates a member that subscribes to `topics`.
    package init(_ settings: ShareConsumerSettings, topics: [String], seed: UInt64) {
        self.settings = settings
        network = Network(.consumer, settings.network, seed: seed)
        membership = ShareMembership(settings)
        network.telemetry.labels["client_rack"] = settings.rack.isEmpty ? nil : settings.rack
        network.telemetry.labels["group_id"] = settings.groupID
        subscribe(to: topics)
    }

    /// Replaces the subscription. Records that are already acquired are still delivered.
    package mutating func subscribe(to topics: [String]) {
        membership.subscribe(to: UTF8Set(topics).sortedByBytes())
        network.refresh.replace(UTF8Set(topics))
    }

    /// The assigned partitions, which other members may be assigned too.
    package var assignment: [TopicPartition] { membership.assignment.map(\.name).sorted() }

    // MARK: Reading

    /// The number of records that the waiting readers can take.
    var demand: Int { readers.reduce(0) { $0 + min($1.reader.count, settings.maxRecords) } }

    /// Returns buffered records or an error for a reader, or `nil` if it has to `wait`.
    package mutating func read(
        _ reader: Reader, now: ClientInstant
    ) -> Result<[AcquiredRecord], ClientError>? {
        guard !isStopped else { return .success([]) }
        checkLocks(now)
        if locks.buffered > 0 {
            let records = locks.take(reader.count, renews: reader.renews)
            network.statistics.recordsConsumed += records.count
            return .success(records)
        }
        if !errors.isEmpty { return .failure(errors.removeFirst()) }
        return membership.failure.map { .failure($0) }
    }

    /// Registers a reader. Its result is a `records` output.
    package mutating func wait(_ reader: Reader, id: UInt64, until deadline: ClientInstant?) {
        guard !isStopped else { return outputs.append(.records(id, .success([]))) }
        readers.append((id, reader, deadline))
    }

    /// Ends a reader's wait, unless it has ended.
    package mutating func cancel(reader id: UInt64) {
        guard let index = readers.firstIndex(where: { $0.id == id }) else { return }
        readers.remove(at: index)
        outputs.append(.records(id, .success([])))
    }

    /// Queues an error for the next reader, unless an equal one is still queued.
    mutating func report(_ error: ClientError) {
        if !errors.contains(error) { errors.append(error) }
    }

    private mutating func serveReaders(_ now: ClientInstant) {
        while let first = readers.first, let result = read(first.reader, now: now) {
            readers.removeFirst()
            outputs.append(.records(first.id, result))
        }
        for waiting in readers where waiting.deadline.map({ $0 <= now }) ?? false {
            cancel(reader: waiting.id)
        }
    }

    // MARK: Flushing and closing

    /// Waits for the results of all earlier acknowledgements. The `finished` output has the first
    /// failure of an enqueued acknowledgement since the last flush.
    package mutating func flush(id: UInt64) {
        flushes.append((id, nextNumber))
        finishFlushes()
    }

    private mutating func finishFlushes() {
        guard !flushes.isEmpty else { return }
        let oldest = sessions.values.compactMap(\.oldestAcknowledgement).min() ?? .max
        while let first = flushes.first, first.before <= oldest {
            flushes.removeFirst()
            outputs.append(.finished(first.id, unreportedFailure.take()))
        }
    }

    /// Ends all reading and releases the undelivered records. Delivered records can still be
    /// acknowledged.
    package mutating func stop() {
        isStopped = true
        for waiting in readers { cancel(reader: waiting.id) }
        release(locks.removeUndelivered())
    }

    /// Sends the queued acknowledgements, releases all other records, closes the share sessions and
    /// leaves the group. The result is a `finished` output, as for `flush`.
    package mutating func close(id: UInt64, now: ClientInstant) {
        guard !isShutDown else { return outputs.append(.finished(id, unreportedFailure.take())) }
        stop()
        release(locks.removeAll { _, _ in true })
        leaveDeadline = leaveDeadline ?? now + Self.leaveTimeout
        closers.append(id)
    }

    private mutating func finishClosing() {
        for id in closers { outputs.append(.finished(id, unreportedFailure.take())) }
        closers = []
    }

    /// Closes the connections, and fails the acknowledgements that are still pending.
    package mutating func shutDown(now: ClientInstant) {
        stop()
        isShutDown = true
        for broker in sessions.keys.sorted() { loseSession(broker, .closed) }
        finishFlushes()
        finishClosing()
        network.close(now: now)
        _ = network.takeCompletions()
        nextWake = nil
    }

    // MARK: ClientMachine

    package var telemetry: ClientTelemetry {
        get { network.telemetry }
        _modify { yield &network.telemetry }
    }
    package mutating func handle(_ event: ConnectionEvent, now: ClientInstant) {
        network.handle(event, now: now)
    }
    package mutating func takeEffects() -> [ConnectionEffect] { network.takeEffects() }
    package mutating func takeOutputs() -> [Output] {
        defer { outputs = [] }
        return outputs
    }
    package mutating func metrics(now: ClientInstant) -> [ClientMetric] { network.metrics(now) }
    package mutating func takeStatistics(now: ClientInstant, timestamp: Int64) -> ClientStatistics {
        var taken = network.takeStatistics()
        taken.assignedPartitions = membership.assignment.count
        network.telemetry.ledger.track(taken, timestamp: timestamp, now)
        return taken
    }

    package mutating func advance(now: ClientInstant) {
        guard !isShutDown else { return }
        repeat {
            network.advance(now: now)
            for completion in network.takeCompletions() {
                switch completion.tag {
                case .group(let call): membership.take(call, completion, &network, now)
                case .session(let broker): takeResponse(completion, from: broker, now)
                }
            }
            dropDisconnectedSessions()
            membership.advance(&network, isLeaving: leaveDeadline != nil, now)
            reportConnectionErrors()
            checkLocks(now)
            serveReaders(now)
            sendRequests(now)
        } while !network.completions.isEmpty
        finishFlushes()
        if let leaveDeadline, membership.hasEnded || leaveDeadline <= now,
            !sessions.values.contains(where: \.isOpen)
        {
            finishClosing()
        }
        if !isStopped, !membership.hasEnded {
            outputs += problems.check(network, maxWait: settings.fetchMaxWait, now)
        }
        scheduleWake(now)
    }

    private mutating func reportConnectionErrors() {
        guard network.securityFailures > reportedSecurityFailures, let rejection = network.rejection
        else { return }
        reportedSecurityFailures = network.securityFailures
        report(rejection)
    }

    private mutating func scheduleWake(_ now: ClientInstant) {
        var moments = [locks.nextCheck, leaveDeadline, membership.nextWake(after: now)]
        moments.append(problems.nextCheck)
        moments += readers.map(\.deadline)
        moments += sessions.values.map(\.notBefore)
        moments += sessions.values.map { $0.inFlight?.reservedUntil }
        moments += backoffs.values.map(\.until)
        let own = moments.compactMap { $0 }.filter { $0 > now }.min()
        nextWake = earlier(own, network.nextWake(now: now))
    }
}
