import KafkaCoordinators
import KafkaReplication
import KafkaWire
import LogStorage
import ShareLeaders
import SharePartitions
import TieredStorage

/// Runs the events of a `ShareCell` on one event loop, and performs their effects.
///
/// Work that can complete immediately is started with `soon`, so that its result never reaches the
/// cell or a request in the middle of the caller's own event.
struct ShareDriver {
    private let cell: ShareCell
    private unowned let loop: BrokerLoop

    init(_ cell: ShareCell, on loop: BrokerLoop) {
        self.cell = cell
        self.loop = loop
    }

    /// The group's configs in the loop's view.
    var settings: ShareSettings { loop.shares.settings(of: cell.key.groupID, in: loop.view) }

    /// Runs an event under the cell's lock, performs its effects, and returns its value.
    @discardableResult
    func run<Value>(_ now: ClockReading, _ event: (ShareLeader) -> Value) -> Value {
        let (value, effects) = cell.run(
            imageOffset: loop.view.imageOffset, settings: { settings }, now: now, event)
        for effect in effects { perform(effect, now) }
        return value
    }

    /// Runs an event that returns whether it needs a state write. `then` receives the error of the
    /// event or of that write, if any. Without a write, it runs before this method returns.
    func commit(
        _ now: ClockReading, _ event: (ShareLeader) throws(ShareError) -> Bool,
        then: @escaping (ShareError?, ClockReading) -> Void
    ) {
        let callback = loop.delayed.callback(then)
        let (isPending, error): (Bool, ShareError?) = run(now) { leader in
            do throws(ShareError) {
                guard try event(leader) else { return (false, nil) }
            } catch {
                return (false, error)
            }
            leader.awaitWrite(callback)
            return (true, nil)
        }
        guard !isPending else { return }
        loop.delayed.removeCallback(callback.ticket)
        then(error, now)
    }

    private func perform(_ effect: ShareEffect, _ now: ClockReading) {
        switch effect {
        case .wake(let tickets): loop.emit(.wake(tickets))
        case .complete(let callbacks, let error): complete(callbacks, error)
        case .writeState(let write): writeState(write)
        case .verifyState(let known, let isAwaited): verifyState(known, isAwaited: isAwaited)
        case .writeDeadLetters(let letters, let topic, let copies):
            let write = DeadLetterWrite(letters, of: cell, to: topic, copies: copies)
            loop.soon { write.start(on: $0, now: $1) }
        case .prefetch(let slice): prefetch(slice)
        case .download(let read): download(read, now)
        case .discard(let block): loop.discard(block)
        case .watch(let bounds): watch(bounds)
        case .endWatch(let ticket): endWatch(ticket)
        case .setTimer(let delayMs):
            loop.after(delayMs, now: now) { _, now in run(now) { $0.timerFired(now: now) } }
        case .reportReadFailure(let error, let directory):
            if case .io(let cause) = error {
                let repair = loop.view.reportBadBlock(cause)
                loop.emit(repair.map { .wake($0) } ?? .directoryFailed(path: directory, cause))
            }
            let wakes = loop.view.damage?.readFailed(error, in: cell.partition.topicPartition)
            loop.emit(.wake(wakes ?? []))
        case .reportDeadLetterFailure(let reason):
            let source = cell.partition.topicPartition
            let group = cell.key.groupID
            loop.emit(
                .report(.coordinator(.deadLettersFailed(source, group: group, reason: reason))))
        }
    }

    private func complete(_ callbacks: [ShareLeader.Acknowledger], _ error: ShareError?) {
        loop.soon { loop, now in
            for callback in callbacks {
                loop.deliver(callback.result(error), to: callback.ticket, now: now)
            }
        }
    }

    private func writeState(_ write: ShareStateWrite) {
        loop.soon { loop, now in
            loop.writeShareState(cell.key, write, now: now) { error, now in
                run(now) { $0.stateWritten(write, error, now: now) }
            }
        }
    }

    private func verifyState(_ known: StoredPosition, isAwaited: Bool) {
        let epoch = cell.leaderEpoch.rawValue
        loop.soon { loop, now in
            loop.readShareState(cell.key, leaderEpoch: epoch, now: now) { result, now in
                run(now) { $0.stateRead(result, expecting: known, isAwaited: isAwaited) }
            }
        }
    }

    private func prefetch(_ slice: FileSlice) {
        loop.inBackground { _ in
            // If the prefetch fails, the next read detects the error.
            _ = try? slice.prefetch()
        } then: { _, now in
            run(now) { $0.prefetched() }
        }
    }

    private func download(_ read: RemoteRead, _ now: ClockReading) {
        loop.read(read, timeoutMs: ShareDownloads.timeoutMs, now: now) { outcome, now in
            func finish(_ now: ClockReading) {
                run(now) { $0.downloaded(outcome, at: read.offset) }
            }
            guard case .failure = outcome else { return finish(now) }
            loop.after(ShareDownloads.failureDelayMs, now: now) { _, now in finish(now) }
        }
    }

    private func watch(_ bounds: ShareLogBounds) {
        let ticket = loop.delayed.whenWoken { _, now in run(now) { $0.watchEnded() } }
        cell.partition.locked { replica in
            guard bounds.isCurrent(in: replica) else { return loop.emit(.wake([ticket])) }
            replica.awaitData(ticket: ticket)
            loop.requestFlush(replica, cell.partition)
        }
        // Another loop may have unloaded the cell since it requested the watch.
        if !cell.watchStarted(ticket) { endWatch(ticket) }
    }

    private func endWatch(_ ticket: WaitTicket) {
        cell.partition.locked { $0.cancelAwaitData(ticket: ticket) }
        loop.emit(.wake([ticket]))
    }
}
