import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import PartitionCells
import SharePartitions
import TieredStorage

/// The state machine of one share-partition that this node leads (ADR 39).
///
/// It reads the log for the `SharePartition`, and decides when to write the state, write dead
/// letters, set a timer or wake a fetch. It requests such work as `ShareEffect`s, and receives each
/// result as another event. `ShareCell` runs every event between `begin` and `end`.
package final class ShareLeader {
    /// A request that waits for a state write, and receives its error.
    package typealias Acknowledger = Callback<ShareError?>

    private enum Phase {
        case loading
        case active
        /// No records are acquired until the coordinator confirms that the state was not reset.
        case verifying
        /// Without an error, callers look up the share-partition again.
        case unloaded(ShareError?)
    }

    /// The interval in ms at which a share-partition checks whether it is still needed and valid.
    static let checkIntervalMs: Int64 = 5000
    /// The time in ms for which an idle share-partition stays loaded.
    static let maxIdleMs: Int64 = 300_000
    /// The maximum number of steps by which one fetch reads ahead before other requests run.
    private static let maxReadSteps = 16
    /// The change in memory use, in bytes, from which the node's total is updated.
    private static let chargeStepBytes = 32 << 10

    private let key: SharePartitionKey
    private let partition: PartitionCell
    private let leaderEpoch: LeaderEpoch
    private unowned let registry: ShareRegistry

    private var phase = Phase.loading
    private var core: SharePartition
    private var log: ShareLog
    private var position: ShareLogBounds
    private var stored = StoredPosition()
    private var configuredAt = Offset(-1)
    private var waiters = ShareWaiters()
    /// The requests that wait for the next write, and for the write in flight.
    private var acknowledgers: (queued: [Acknowledger], writing: [Acknowledger]) = ([], [])
    private var deadLetters = DeadLetterProgress()
    private var schedule = ShareSchedule()
    /// Counts the changes outside `core` after which a waiting fetch may find records.
    private var logRevision = 0
    private var chargedBytes = 0
    private var loadMs: Int64 = 0
    private var effects: [ShareEffect] = []

    init(
        _ key: SharePartitionKey, _ partition: PartitionCell, leaderEpoch: LeaderEpoch,
        registry: ShareRegistry, hashSeed: UInt64, now: ClockReading
    ) {
        self.key = key
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.registry = registry
        core = SharePartition(startOffset: 0, stored: [], settings: .init(), now: now)
        log = ShareLog(partition, hashSeed: hashSeed)
        position = ShareLogBounds(epoch: leaderEpoch)
        schedule.idleSinceMs = now.monotonicMs
    }

    /// Whether the stored state is still awaited.
    package var isLoading: Bool { if case .loading = phase { true } else { false } }

    /// Whether the share-partition has been unloaded, which is final.
    package var isUnloaded: Bool { if case .unloaded = phase { true } else { false } }

    private var revision: Int { core.revision + logRevision }

    private var isLoaded: Bool {
        switch phase {
        case .active, .verifying: true
        case .loading, .unloaded: false
        }
    }

    // MARK: Fetches

    /// Acquires records for a fetch or, if there are none, registers the fetch to be woken.
    package func acquire(_ attempt: ShareAttempt, now: ClockReading) -> ShareOutcome {
        let outcome: ShareOutcome
        switch phase {
        case .unloaded(let error): return error.map(ShareOutcome.failed) ?? .unloaded
        case .loading, .verifying: outcome = .none(isBusy: true)
        case .active where !core.hasMember(attempt.request.member): outcome = .notMember
        case .active: outcome = read(attempt, now)
        }
        if attempt.waits, outcome.keepsWaiting {
            waiters.add(attempt.ticket, revision: revision)
        } else {
            waiters.remove(attempt.ticket)
        }
        return outcome
    }

    /// Removes a fetch that no longer waits.
    package func stopWaiting(_ ticket: WaitTicket) { waiters.remove(ticket) }

    private func read(_ attempt: ShareAttempt, _ now: ClockReading) -> ShareOutcome {
        guard core.mayAcquire(below: position.end) else { return .none(isBusy: position.isSyncing) }
        var selection = core.select(attempt.request)
        do throws(ShareReadFailure) {
            var steps = 0
            while !selection.isComplete, steps < Self.maxReadSteps {
                do throws(ShareReadFailure) {
                    guard try log.readAhead(&core, below: position.end, now: now) else {
                        break
                    }
                } catch {
                    // The records before an unreadable batch are delivered first.
                    guard selection.count > 0 else { throw error }
                    break
                }
                chargeMemoryIfChanged()
                selection = core.select(attempt.request)
                steps += 1
            }
            if selection.count == 0, steps == Self.maxReadSteps { throw .outdated }
            guard let first = selection.parts.first else {
                return .none(isBusy: position.isSyncing)
            }
            if attempt.onlyMeasures {
                return .available(bytes: bytes(from: first.offsets.lowerBound))
            }
            let records = try log.records(
                of: &selection, in: &core, maxBytes: attempt.maxBytes,
                mayExceed: attempt.mayExceedMaxBytes, now: now)
            guard let records else { return .none(isBusy: false) }
            core.acquire(selection, for: attempt.request.member, now: now)
            return .acquired(records, selection)
        } catch {
            return recover(from: error)
        }
    }

    /// Returns the size of the readable log from `offset`; `Int.max` unless all of it was read.
    private func bytes(from offset: Int64) -> Int {
        guard core.readOffset >= position.end, let batch = core.batches.batch(containing: offset)
        else { return .max }
        return core.batches.endPosition - batch.position
    }

    @discardableResult
    private func recover(from failure: ShareReadFailure) -> ShareOutcome {
        switch failure {
        case .outdated: schedule.retriesReading = true
        case .cold(let slice):
            guard !schedule.isPrefetching else { break }
            schedule.isPrefetching = true
            effects.append(.prefetch(slice))
        case .log(let error):
            effects.append(.reportReadFailure(error, directory: partition.logDirectory))
            return .failed(ShareError(error.kafkaError, "\(error)"))
        case .notDownloaded(let offset): download(offset)
        case .remote(let error): return .failed(ShareError(error.code, error.message))
        case .unreadable(let block):
            effects.append(.discard(block))
            log.downloads = ShareDownloads()
            schedule.retriesReading = true
        }
        return .none(isBusy: true)
    }

    private func download(_ offset: Offset) {
        guard !schedule.isDownloading else { return }
        schedule.isDownloading = true
        // Redeliveries have their own reader, so that they do not interrupt the read-ahead.
        let purpose = offset.rawValue < core.readOffset ? "again" : "ahead"
        let read = RemoteRead(
            cell: partition, offset: offset, listsAborted: core.settings.readsCommitted,
            reader: "\(purpose) \(key.groupID)")
        effects.append(.download(read))
    }

    /// Lets the waiting fetches read again after a prefetch.
    package func prefetched() {
        schedule.isPrefetching = false
        logRevision += 1
    }

    /// Stores the outcome of a download, which is `nil` after a timeout.
    package func downloaded(_ outcome: RemoteOutcome?, at offset: Offset) {
        schedule.isDownloading = false
        if let outcome, isLoaded { log.downloads.add(outcome, at: offset) }
        logRevision += 1
    }

    /// Records the ticket of the requested watch. Returns `false` if the share-partition has been
    /// unloaded since, so that the caller must end the watch.
    func watchStarted(_ ticket: WaitTicket) -> Bool {
        schedule.watch = .waiting(ticket)
        return !isUnloaded
    }

    /// Records that the watch has been woken.
    package func watchEnded() { schedule.watch = .idle }

    // MARK: Members

    /// Adds a member. The group's offsets may have been reset while it had none, so the first
    /// member waits for a check of the stored state.
    package func join(_ member: ShareMemberID) {
        guard case .active = phase else { return }
        core.join(member)
        verifyIfOutdated()
    }

    private func verifyIfOutdated() {
        guard case .active = phase, stored.mayBeOutdated else { return }
        stored.mayBeOutdated = false
        phase = .verifying
        effects.append(.verifyState(stored, isAwaited: true))
    }

    /// Removes a member and, if `releasing`, releases its records. Returns whether it released any,
    /// which the next write then stores.
    @discardableResult
    package func leave(_ member: ShareMemberID, releasing: Bool, now: ClockReading) -> Bool {
        let hasReleased = isLoaded && core.leave(member, releasing: releasing, now: now)
        if core.memberCount == 0 { stored.mayBeOutdated = true }
        return hasReleased
    }

    /// Applies acknowledgements. Returns whether they are final only after the next write.
    package func acknowledge(
        _ acknowledgements: Acknowledgements, from member: ShareMemberID, now: ClockReading
    ) throws(ShareError) -> Bool {
        guard isLoaded else { throw .locksLost }
        return try core.acknowledge(acknowledgements, from: member, now: now)
    }

    /// Registers a request for the result of the next write, in the event that made its change.
    package func awaitWrite(_ acknowledger: Acknowledger) {
        acknowledgers.queued.append(acknowledger)
    }

    /// Applies an operator's command. Returns whether it is final only after the next write, or
    /// `nil` if it must be repeated because the stored state is being read.
    package func perform(_ command: RecordCommand, at offset: Int64) throws(ShareError) -> Bool? {
        verifyIfOutdated()
        if case .unloaded(let error?) = phase { throw error }
        guard case .active = phase else { return nil }
        if core.memberCount == 0 { stored.mayBeOutdated = true }
        return try core.perform(command, at: offset, logEndOffset: position.end)
    }

    // MARK: The stored state

    /// Activates the share-partition, or unloads it if its state could not be loaded.
    package func loaded(
        _ result: Result<LoadedShareState, ShareError>, settings: ShareSettings, now: ClockReading
    ) {
        guard isLoading else { return }
        switch result {
        case .failure(let error): unload(error)
        case .success(let state):
            core = SharePartition(
                startOffset: state.startOffset, stored: state.ranges, settings: settings,
                now: now)
            stored.stateEpoch = state.stateEpoch
            stored.startOffset = state.startOffset
            loadMs = now.monotonicMs - schedule.idleSinceMs
            schedule.nextCheckMs = now.monotonicMs + Self.checkIntervalMs
            activate()
        }
    }

    /// Unloads the share-partition if its stored state has been reset or deleted since `known`.
    package func stateRead(
        _ result: ShareStateResult, expecting known: StoredPosition, isAwaited: Bool
    ) {
        guard isLoaded else { return }
        guard case .success(let state) = result, state.stateEpoch == known.stateEpoch,
            (known.startOffset...core.startOffset).contains(state.startOffset)
        else { return unload(nil) }
        if isAwaited { activate() }
    }

    /// Applies the result of a state write, and completes the requests that waited for it.
    package func stateWritten(
        _ write: ShareStateWrite, _ error: ShareStateError?, now: ClockReading
    ) {
        guard isLoaded else { return }
        if let fence = error.flatMap(ShareError.init(fencedBy:)) { return unload(fence) }
        if error == nil { stored.startOffset = min(write.startOffset, core.startOffset) }
        core.writeFinished(isCommitted: error == nil, now: now)
        complete(acknowledgers.writing, error.map { ShareError($0.code, $0.message) })
        acknowledgers.writing = []
    }

    /// Applies the result of a `DeadLetterWrite`: the letters that were written, or the reason why
    /// none were.
    package func deadLettersWritten(
        _ result: Result<[DeadLetter], DeadLetterFailure>, now: ClockReading
    ) {
        guard isLoaded else { return }
        if case .success(let letters) = result { core.archive(letters, areWritten: true) }
        guard let reason = deadLetters.finish(result, nowMs: now.monotonicMs) else { return }
        effects.append(.reportDeadLetterFailure(reason: reason))
    }

    private func activate() {
        phase = .active
        if !waiters.isEmpty { effects.append(.wake(waiters.takeAll())) }
    }

    private func complete(_ waiting: [Acknowledger], _ error: ShareError?) {
        if !waiting.isEmpty { effects.append(.complete(waiting, error)) }
    }

    private func unload(_ error: ShareError?) {
        phase = .unloaded(error)
        registry.charge(-chargedBytes)
        log.clearCache()
        log.downloads = ShareDownloads()
        complete(
            acknowledgers.writing + acknowledgers.queued, error ?? ShareError(.notLeaderOrFollower))
        acknowledgers = ([], [])
        if !waiters.isEmpty { effects.append(.wake(waiters.takeAll())) }
        if case .waiting(let ticket) = schedule.watch { effects.append(.endWatch(ticket)) }
    }

    // MARK: Before and after each event

    /// Applies the changes of the configs, the partition and the time since the last event.
    ///
    /// - Parameter settings: returns the group's configs in the metadata at `imageOffset`.
    func begin(imageOffset: Offset, settings: () -> ShareSettings, now: ClockReading) {
        guard !isUnloaded else { return }
        // Event loops receive new metadata at different times, so an older view is ignored.
        if isLoaded, imageOffset > configuredAt {
            configuredAt = imageOffset
            core.configure(settings())
        }
        guard let next = position.next(in: partition, readsCommitted: core.settings.readsCommitted)
        else { return unload(nil) }
        if next.end != position.end { logRevision += 1 }
        position = next
        guard isLoaded else { return }
        core.advance(now: now, logStartOffset: next.start)
        core.noteLogEnd(next.end, now: now)
    }

    /// Returns the event's effects, followed by those for the work that has become due.
    func end(now: ClockReading) -> [ShareEffect] {
        if !isUnloaded, !waiters.isEmpty, case .idle = schedule.watch {
            schedule.watch = .requested
            effects.append(.watch(position))
        }
        if isLoaded { startDueWork(now) }
        return exchange(&effects, with: [])
    }

    private func startDueWork(_ now: ClockReading) {
        startDeadLetters(now)
        if let write = core.takeWrite(now: now) {
            acknowledgers = ([], acknowledgers.queued)
            effects.append(
                .writeState(ShareStateWrite(write, stateEpoch: stored.stateEpoch, leaderEpoch)))
        }
        chargeMemoryIfChanged()
        if case .active = phase, !waiters.isEmpty, core.mayAcquire(below: position.end),
            let ticket = waiters.wakeNext(revision: revision)
        {
            effects.append(.wake([ticket]))
        }
        let deadline = min(core.nextDeadlineMs, deadLetters.retryMs ?? .max)
        guard let delay = schedule.arm(for: deadline, nowMs: now.monotonicMs) else { return }
        effects.append(.setTimer(afterMs: delay))
    }

    private func startDeadLetters(_ now: ClockReading) {
        guard core.hasDeadLetters else { return deadLetters.clearFailure() }
        guard let topic = core.settings.deadLetterTopic else {
            return core.archive(core.deadLetters(limit: 10_000), areWritten: false)
        }
        guard deadLetters.start(nowMs: now.monotonicMs) else { return }
        let letters = core.deadLetters(limit: DeadLetterProgress.maxRecords)
        effects.append(
            .writeDeadLetters(letters, topic: topic, copies: core.settings.copiesDeadLetters))
    }

    private func chargeMemoryIfChanged() {
        let change = core.memoryBytes + log.memoryBytes - chargedBytes
        if abs(change) >= Self.chargeStepBytes { chargeMemory() }
    }

    /// Updates the node's memory use. Caches may fill half of the limit, and states all of it.
    private func chargeMemory() {
        var bytes = core.memoryBytes + log.memoryBytes
        var total = registry.charge(bytes - chargedBytes)
        if total > registry.maxMemoryBytes / 2, log.memoryBytes > 0 {
            total = registry.charge(-log.memoryBytes)
            log.clearCache()
            bytes = core.memoryBytes
        }
        chargedBytes = bytes
        core.isMemoryShort = total >= registry.maxMemoryBytes
    }

    // MARK: Timers and reports

    /// Retries an interrupted read and, at `checkIntervalMs`, releases whatever is not needed.
    package func timerFired(now: ClockReading) {
        guard isLoaded else { return }
        if schedule.fired(nowMs: now.monotonicMs) { logRevision += 1 }
        guard schedule.nextCheckMs <= now.monotonicMs else { return }
        schedule.nextCheckMs = now.monotonicMs + Self.checkIntervalMs
        if !core.isIdle || !waiters.isEmpty { schedule.idleSinceMs = now.monotonicMs }
        guard now.monotonicMs - schedule.idleSinceMs < Self.maxIdleMs else {
            return unload(nil)
        }
        if core.memberCount == 0 {
            stored.mayBeOutdated = true
            effects.append(.verifyState(stored, isAwaited: false))
        }
        do throws(ShareReadFailure) {
            // Read the oldest record's batch even if no member fetches, to report its age.
            if core.readOffset == core.startOffset {
                _ = try log.readAhead(&core, below: position.end, now: now)
            }
        } catch {
            recover(from: error)
        }
        log.clearCache()
        log.downloads = ShareDownloads()
        chargeMemory()
        logRevision += 1
    }

    /// Returns the current state for metrics and tools, or `nil` unless it is loaded and valid.
    func report(now: ClockReading) -> ShareReport? {
        guard isLoaded,
            let current = position.next(in: partition, readsCommitted: core.settings.readsCommitted)
        else { return nil }
        var status = SharePartitionStatus(
            topic: partition.topicPartition.topic, partition: key.partition)
        core.report(into: &status, logEndOffset: current.end, now: now)
        status.deadLetterError = deadLetters.failure
        return ShareReport(
            group: key.groupID, status: status, rangeCount: core.rangeCount,
            lockTimeouts: core.lockTimeoutCount, invalidHeaders: log.invalidHeaderCount,
            deadLetterAttempts: deadLetters.attempts, deadLetterFailures: deadLetters.failures,
            loadMs: loadMs)
    }
}
