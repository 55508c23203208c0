import Coordinators
import KafkaProtocol
import KafkaWire
import LogStorage
import Replication
import SharePartitions
import ShareStatus

/// One share-partition that this node leads, protected by a lock (ADR 39).
///
/// Any event loop takes the lock, runs the `SharePartition`, and then starts the work that has
/// become due: the next state write, dead letters, a timer, or a waiting fetch. Such work runs on
/// that loop after the lock is released. The lock is taken before the partition's.
final class ShareCell: @unchecked Sendable {
    // Sendable: all mutable state is accessed only with `lock` held.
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

    let key: SharePartitionKey
    let partition: PartitionCell
    /// The leader epoch with which the state is read and written.
    let leaderEpoch: LeaderEpoch
    private unowned let registry: ShareRegistry
    private let lock: any PartitionLock

    private var phase = Phase.loading
    private var core: SharePartition
    private var log: ShareLog
    private var position: LogPosition
    private var stored = StoredPosition()
    private var configuredAt = Offset(-1)
    private var waiters = ShareWaiters()
    /// The requests that wait for the next write, and for the write in flight.
    private var acknowledgers: (queued: [Callback<ShareError?>], writing: [Callback<ShareError?>]) =
        ([], [])
    private var deadLetters = DeadLetterProgress()
    private var schedule = ShareSchedule()
    /// Counts the changes outside `core` after which a waiting fetch may find records.
    private var logRevision = 0
    private var chargedBytes = 0
    private var loadMs: Int64 = 0

    init(
        _ key: SharePartitionKey, _ partition: PartitionCell, leaderEpoch: LeaderEpoch,
        registry: ShareRegistry, hashSeed: UInt64, now: ClockReading
    ) {
        self.key = key
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.registry = registry
        lock = registry.makeLock()
        core = SharePartition(startOffset: 0, stored: [], settings: .init(), now: now.shareTime)
        log = ShareLog(partition, hashSeed: hashSeed)
        position = LogPosition(epoch: leaderEpoch)
        schedule.idleSinceMs = now.monotonicMs
    }

    var id: TopicIDPartition { TopicIDPartition(key.topicID, key.partition) }

    private var revision: Int { core.revision + logRevision }

    private var isLoaded: Bool {
        switch phase {
        case .active, .verifying: true
        case .loading, .unloaded: false
        }
    }

    // MARK: Members

    /// Acquires records for a fetch or, if there are none, registers the fetch to be woken.
    func acquire(_ attempt: ShareAttempt, on loop: BrokerLoop, now: ClockReading) -> ShareOutcome {
        run(on: loop, now) {
            let outcome: ShareOutcome
            switch phase {
            case .unloaded(let error): return error.map(ShareOutcome.failed) ?? .unloaded
            case .loading, .verifying: outcome = .none(isBusy: true)
            case .active where !core.hasMember(attempt.request.member): outcome = .notMember
            case .active: outcome = read(attempt, on: loop, now)
            }
            if attempt.waits, outcome.keepsWaiting {
                waiters.add(attempt.ticket, revision: revision)
            } else {
                waiters.remove(attempt.ticket)
            }
            return outcome
        }
    }

    private func read(_ attempt: ShareAttempt, on loop: BrokerLoop, _ now: ClockReading)
        -> ShareOutcome
    {
        guard core.mayAcquire(below: position.end) else { return .none(isBusy: position.isSyncing) }
        var selection = core.select(attempt.request)
        do throws(ShareReadFailure) {
            var steps = 0
            while !selection.isComplete, steps < Self.maxReadSteps {
                do throws(ShareReadFailure) {
                    guard try log.readAhead(&core, below: position.end, now: now.shareTime) else {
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
                mayExceed: attempt.mayExceedMaxBytes, now: now.shareTime)
            guard let records else { return .none(isBusy: false) }
            core.acquire(selection, for: attempt.request.member, now: now.shareTime)
            return .acquired(records, selection)
        } catch {
            return recover(from: error, on: loop, now)
        }
    }

    /// Returns the size of the readable log from `offset`; `Int.max` unless all of it was read.
    private func bytes(from offset: Int64) -> Int {
        guard core.readOffset >= position.end, let batch = core.batches.batch(containing: offset)
        else { return .max }
        return core.batches.endPosition - batch.position
    }

    @discardableResult
    private func recover(
        from failure: ShareReadFailure, on loop: BrokerLoop, _ now: ClockReading
    ) -> ShareOutcome {
        switch failure {
        case .outdated: schedule.retriesReading = true
        case .cold(let slice):
            guard !schedule.isPrefetching else { break }
            schedule.isPrefetching = true
            loop.inBackground { _ in
                // If the prefetch fails, the next read detects the error.
                _ = try? slice.prefetch()
            } then: { [unowned loop] _, now in
                self.run(on: loop, now) {
                    self.schedule.isPrefetching = false
                    self.logRevision += 1
                }
            }
        case .log(let error):
            if case .io(let cause) = error {
                loop.emit(.directoryFailed(path: partition.logDirectory, cause))
            }
            loop.view.damage?.readFailed(error, in: partition.topicPartition)
            return .failed(ShareError(error.kafkaError, "\(error)"))
        case .notDownloaded(let offset): download(offset, on: loop, now)
        case .remote(let error): return .failed(ShareError(error.code, error.message))
        case .unreadable(let block):
            loop.discard(block)
            log.downloads = ShareDownloads()
            schedule.retriesReading = true
        }
        return .none(isBusy: true)
    }

    private func download(_ offset: Offset, on loop: BrokerLoop, _ now: ClockReading) {
        guard !schedule.isDownloading else { return }
        schedule.isDownloading = true
        // Redeliveries have their own reader, so that they do not interrupt the read-ahead.
        let purpose = offset.rawValue < core.readOffset ? "again" : "ahead"
        let read = RemoteRead(
            cell: partition, offset: offset, listsAborted: core.settings.readsCommitted,
            reader: "\(purpose) \(key.groupID)")
        loop.read(read, timeoutMs: ShareDownloads.timeoutMs, now: now) {
            [self, unowned loop] outcome, now in
            guard case .failure = outcome else { return downloaded(outcome, at: offset, loop, now) }
            loop.after(ShareDownloads.failureDelayMs, now: now) { [self] loop, now in
                downloaded(outcome, at: offset, loop, now)
            }
        }
    }

    private func downloaded(
        _ outcome: RemoteOutcome?, at offset: Offset, _ loop: BrokerLoop, _ now: ClockReading
    ) {
        run(on: loop, now) {
            schedule.isDownloading = false
            if let outcome, isLoaded { log.downloads.add(outcome, at: offset) }
            logRevision += 1
        }
    }

    /// Removes a fetch that no longer waits.
    func stopWaiting(_ ticket: WaitTicket, on loop: BrokerLoop, now: ClockReading) {
        run(on: loop, now) { waiters.remove(ticket) }
    }

    /// Adds a member. The group's offsets may have been reset while it had none, so the first
    /// member waits for a check of the stored state.
    func join(_ member: ShareMemberID, on loop: BrokerLoop, now: ClockReading) {
        run(on: loop, now) {
            guard case .active = phase else { return }
            core.join(member)
            guard stored.mayBeOutdated else { return }
            stored.mayBeOutdated = false
            phase = .verifying
            verify(on: loop, isAwaited: true)
        }
    }

    /// Removes a member and, if `releasing`, releases its records.
    ///
    /// - Parameter then: runs once the write of the released records has succeeded or failed, or
    ///   before this method returns if there are none.
    func leave(
        _ member: ShareMemberID, releasing: Bool, on loop: BrokerLoop, now: ClockReading,
        then: ((ClockReading) -> Void)? = nil
    ) {
        let isPending: Bool = run(on: loop, now) {
            let hasReleased =
                isLoaded && core.leave(member, releasing: releasing, now: now.shareTime)
            if core.memberCount == 0 { stored.mayBeOutdated = true }
            guard hasReleased, let then else { return false }
            acknowledgers.queued.append(loop.delayed.callback { _, now in then(now) })
            return true
        }
        if !isPending { then?(now) }
    }

    /// Applies acknowledgements. `then` receives their result once it is final, possibly before
    /// this method returns.
    func acknowledge(
        _ acknowledgements: Acknowledgements, from member: ShareMemberID, on loop: BrokerLoop,
        now: ClockReading, then: @escaping (ShareError?, ClockReading) -> Void
    ) {
        let result: Result<Bool, ShareError> = run(on: loop, now) {
            guard isLoaded else { return .failure(.locksLost) }
            do throws(ShareError) {
                guard try core.acknowledge(acknowledgements, from: member, now: now.shareTime)
                else { return .success(false) }
            } catch {
                return .failure(error)
            }
            acknowledgers.queued.append(
                loop.delayed.callback(then))
            return .success(true)
        }
        switch result {
        case .success(let isPending): if !isPending { then(nil, now) }
        case .failure(let error): then(error, now)
        }
    }

    // MARK: The stored state

    /// Whether the stored state is still awaited.
    func isLoading(on loop: BrokerLoop, now: ClockReading) -> Bool {
        run(on: loop, now) { if case .loading = phase { true } else { false } }
    }

    /// Activates the share-partition, or unloads it if its state could not be loaded.
    func loaded(
        _ result: Result<LoadedShareState, ShareError>, on loop: BrokerLoop, now: ClockReading
    ) {
        run(on: loop, now) {
            guard case .loading = phase else { return }
            switch result {
            case .failure(let error): unload(error, on: loop)
            case .success(let state):
                core = SharePartition(
                    startOffset: state.startOffset, stored: state.ranges,
                    settings: loop.shares.settings(of: key.groupID, in: loop.view),
                    now: now.shareTime)
                stored.stateEpoch = state.stateEpoch
                stored.startOffset = state.startOffset
                loadMs = now.monotonicMs - schedule.idleSinceMs
                schedule.nextCheckMs = now.monotonicMs + Self.checkIntervalMs
                activate(on: loop)
            }
        }
    }

    private func activate(on loop: BrokerLoop) {
        phase = .active
        if !waiters.isEmpty { loop.emit(.wake(waiters.takeAll())) }
    }

    /// Unloads the share-partition if its stored state has been reset or deleted.
    private func verify(on loop: BrokerLoop, isAwaited: Bool) {
        let known = stored
        loop.soon { [self] loop, now in
            loop.readShareState(key, leaderEpoch: leaderEpoch.rawValue, now: now) {
                [unowned loop] result, now in
                self.run(on: loop, now) {
                    guard self.isLoaded else { return }
                    guard case .success(let state) = result, state.stateEpoch == known.stateEpoch,
                        (known.startOffset...self.core.startOffset).contains(state.startOffset)
                    else { return self.unload(nil, on: loop) }
                    if isAwaited { self.activate(on: loop) }
                }
            }
        }
    }

    private func send(_ write: StateWrite, on loop: BrokerLoop) {
        acknowledgers = ([], acknowledgers.queued)
        let request = ShareStateWrite(write, stateEpoch: stored.stateEpoch, leaderEpoch)
        loop.soon { [self] loop, now in
            loop.writeShareState(key, request, now: now) { [unowned loop] error, now in
                self.run(on: loop, now) { self.written(request, error, on: loop, now) }
            }
        }
    }

    private func written(
        _ write: ShareStateWrite, _ error: ShareStateError?, on loop: BrokerLoop,
        _ now: ClockReading
    ) {
        guard isLoaded else { return }
        if let fence = error.flatMap(ShareError.init(fencedBy:)) { return unload(fence, on: loop) }
        if error == nil { stored.startOffset = min(write.startOffset, core.startOffset) }
        core.writeFinished(isCommitted: error == nil, now: now.shareTime)
        complete(acknowledgers.writing, error.map { ShareError($0.code, $0.message) }, on: loop)
        acknowledgers.writing = []
    }

    private func complete(
        _ callbacks: [Callback<ShareError?>], _ error: ShareError?, on loop: BrokerLoop
    ) {
        guard !callbacks.isEmpty else { return }
        loop.soon { loop, now in
            for callback in callbacks {
                loop.deliver(callback.result(error), to: callback.ticket, now: now)
            }
        }
    }

    private func unload(_ error: ShareError?, on loop: BrokerLoop) {
        phase = .unloaded(error)
        registry.remove(self)
        registry.charge(-chargedBytes)
        log.clearCache()
        log.downloads = ShareDownloads()
        complete(
            acknowledgers.writing + acknowledgers.queued, error ?? ShareError(.notLeaderOrFollower),
            on: loop)
        acknowledgers = ([], [])
        var tickets = waiters.takeAll()
        if let watch = schedule.watch {
            partition.locked { $0.cancelAwaitData(ticket: watch) }
            tickets.append(watch)
        }
        if !tickets.isEmpty { loop.emit(.wake(tickets)) }
    }

    /// Applies the result of a `DeadLetterWrite`: the letters that were written, or the reason why
    /// none were.
    func deadLettersWritten(
        _ result: Result<[DeadLetter], DeadLetterFailure>, on loop: BrokerLoop, now: ClockReading
    ) {
        run(on: loop, now) {
            guard isLoaded else { return }
            if case .success(let letters) = result { core.archive(letters, areWritten: true) }
            guard let reason = deadLetters.finish(result, nowMs: now.monotonicMs) else { return }
            let source = partition.topicPartition
            loop.emit(
                .report(
                    .coordinator(.deadLettersFailed(source, group: key.groupID, reason: reason)))
            )
        }
    }

    // MARK: Running the core

    private func run<R>(on loop: BrokerLoop, _ now: ClockReading, _ body: () -> R) -> R {
        lock.enter()
        defer { lock.leave() }
        refresh(on: loop, now)
        let result = body()
        startDueWork(on: loop, now)
        return result
    }

    /// Applies the changes of the configs, the partition and the time since the last operation.
    private func refresh(on loop: BrokerLoop, _ now: ClockReading) {
        if case .unloaded = phase { return }
        // Event loops receive new metadata at different times, so an older view is ignored.
        if isLoaded, loop.view.imageOffset > configuredAt {
            configuredAt = loop.view.imageOffset
            core.configure(loop.shares.settings(of: key.groupID, in: loop.view))
        }
        guard let next = position.next(in: partition, readsCommitted: core.settings.readsCommitted)
        else { return unload(nil, on: loop) }
        if next.end != position.end { logRevision += 1 }
        position = next
        if isLoaded { core.advance(now: now.shareTime, logStartOffset: next.start) }
    }

    private func startDueWork(on loop: BrokerLoop, _ now: ClockReading) {
        if case .unloaded = phase { return }
        if !waiters.isEmpty, schedule.watch == nil { watchPartition(on: loop) }
        guard isLoaded else { return }
        startDeadLetters(on: loop, now)
        if let write = core.takeWrite(now: now.shareTime) { send(write, on: loop) }
        chargeMemoryIfChanged()
        if case .active = phase, !waiters.isEmpty, core.mayAcquire(below: position.end),
            let ticket = waiters.wakeNext(revision: revision)
        {
            loop.emit(.wake([ticket]))
        }
        let deadline = min(core.nextDeadlineMs, deadLetters.retryMs ?? .max)
        guard let delay = schedule.arm(for: deadline, nowMs: now.monotonicMs) else { return }
        loop.after(delay, now: now) { [self] loop, now in
            run(on: loop, now) { timerFired(on: loop, now) }
        }
    }

    /// Runs the share-partition when the high watermark or the partition's role next changes.
    private func watchPartition(on loop: BrokerLoop) {
        let ticket = loop.delayed.whenWoken { [self] loop, now in
            run(on: loop, now) { schedule.watch = nil }
        }
        schedule.watch = ticket
        let replica = partition.enter()
        defer { partition.leave() }
        guard position.isCurrent(in: replica) else { return loop.emit(.wake([ticket])) }
        replica.awaitData(ticket: ticket)
        loop.requestFlush(replica, partition)
    }

    private func startDeadLetters(on loop: BrokerLoop, _ now: ClockReading) {
        guard core.hasDeadLetters else { return deadLetters.clearFailure() }
        guard let topic = core.settings.deadLetterTopic else {
            return core.archive(core.deadLetters(limit: 10_000), areWritten: false)
        }
        guard deadLetters.start(nowMs: now.monotonicMs) else { return }
        let write = DeadLetterWrite(
            core.deadLetters(limit: DeadLetterWrite.maxRecords), of: self, to: topic,
            copies: core.settings.copiesDeadLetters)
        loop.soon { write.start(on: $0, now: $1) }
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

    private func timerFired(on loop: BrokerLoop, _ now: ClockReading) {
        guard isLoaded else { return }
        if schedule.fired(nowMs: now.monotonicMs) { logRevision += 1 }
        guard schedule.nextCheckMs <= now.monotonicMs else { return }
        schedule.nextCheckMs = now.monotonicMs + Self.checkIntervalMs
        if !core.isIdle || !waiters.isEmpty { schedule.idleSinceMs = now.monotonicMs }
        guard now.monotonicMs - schedule.idleSinceMs < Self.maxIdleMs else {
            return unload(nil, on: loop)
        }
        if core.memberCount == 0 {
            stored.mayBeOutdated = true
            verify(on: loop, isAwaited: false)
        }
        do throws(ShareReadFailure) {
            // Read the oldest record's batch even if no member fetches, to report its age.
            if core.readOffset == core.startOffset {
                _ = try log.readAhead(&core, below: position.end, now: now.shareTime)
            }
        } catch {
            recover(from: error, on: loop, now)
        }
        log.clearCache()
        log.downloads = ShareDownloads()
        chargeMemory()
        logRevision += 1
    }

    // MARK: Reports

    /// Returns the current state for metrics and tools, or `nil` unless it is loaded and valid.
    func report(now: ClockReading) -> ShareReport? {
        lock.enter()
        defer { lock.leave() }
        guard isLoaded,
            let current = position.next(in: partition, readsCommitted: core.settings.readsCommitted)
        else { return nil }
        var status = SharePartitionStatus(
            topic: partition.topicPartition.topic, partition: key.partition)
        core.report(into: &status, logEndOffset: current.end, now: now.shareTime)
        status.deadLetterError = deadLetters.failure
        return ShareReport(
            group: key.groupID, status: status, rangeCount: core.rangeCount,
            lockTimeouts: core.lockTimeoutCount, invalidHeaders: log.invalidHeaderCount,
            deadLetterAttempts: deadLetters.attempts, deadLetterFailures: deadLetters.failures,
            loadMs: loadMs)
    }
}
