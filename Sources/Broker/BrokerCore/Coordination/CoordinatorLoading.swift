import BrokerMetrics
import KafkaCoordinators
import KafkaRecords
import KafkaWire
import LogStorage

/// A job that replays, on an I/O thread, the log of a coordinator partition that this node has
/// started to lead.
public struct CoordinatorLoad: Sendable {
    let run: @Sendable () -> CoordinatorTask?

    /// Replays the log. Returns the task that an event loop must run to activate the coordinator
    /// or to repair its log, or `nil` after reporting a record that cannot be decoded.
    public func load() -> CoordinatorTask? { run() }
}

/// A coordinator task that may run on any event loop.
public struct CoordinatorTask: Sendable {
    let run: @Sendable (BrokerLoop, ClockReading) -> Void
}

/// Transfers a state machine from the I/O thread that built it to the loop that activates it.
private final class Handover<Machine>: @unchecked Sendable {
    // Sendable: the I/O thread stops using the machine when it hands it over, and each loaded
    // coordinator is activated once.
    let machine: Machine
    init(_ machine: Machine) { self.machine = machine }
}

extension ShardCell {
    /// Returns a job that replays this coordinator partition's log into a new state machine from
    /// `make`, after this node became its leader in `epoch`.
    func loading(
        _ epoch: LeaderEpoch, report: @escaping @Sendable (NodeEvent) -> Void,
        _ make: @escaping @Sendable () -> Machine
    ) -> CoordinatorLoad {
        CoordinatorLoad { [self] in
            let machine = make()
            let repairCount = partition.locked { $0.log.damage.repairCount }
            do {
                let replay = try replayLog(into: machine)
                if let reason = replay.undecodableRecord {
                    report(.coordinator(.notLoaded(partition.topicPartition, reason: reason)))
                    return nil
                }
                if replay.skipped > 0 {
                    report(
                        .coordinator(
                            .recordsSkipped(
                                partition.topicPartition, count: replay.skipped,
                                first: replay.firstSkipReason ?? "")))
                }
            } catch {
                report(.coordinator(.notLoaded(partition.topicPartition, reason: "\(error)")))
                return CoordinatorTask { [self] loop, now in
                    reloadAfterRepair(epoch, repairCount: repairCount, on: loop, now: now)
                }
            }
            let handover = Handover(machine)
            return CoordinatorTask { [self] loop, now in
                finishLoading(epoch, handover.machine, on: loop, now: now)
            }
        }
    }

    /// Loads the log again once a repair has changed it, if the leadership has not moved by then.
    private func reloadAfterRepair(
        _ epoch: LeaderEpoch, repairCount: Int, on loop: BrokerLoop, now: ClockReading
    ) {
        guard serves(epoch) else { return }
        let (damage, wakes) = partition.locked {
            ($0.log.damage, loop.view.damage?.reportFindings(of: $0.log) ?? [])
        }
        loop.emit(.wake(wakes))
        if damage.repairCount != repairCount {
            for (caller, result) in deactivate() { loop.deliver(result, to: caller, now: now) }
            loop.emit(.reloadCoordinator(partition))
        } else if !damage.findings.isEmpty {
            loop.after(500, now: now) { [self] in
                reloadAfterRepair(epoch, repairCount: repairCount, on: $0, now: $1)
            }
        }
    }

    private static var chunkBytes: Int { 4 << 20 }

    private func replayLog(into machine: Machine) throws -> CoordinatorReplay {
        var replay = CoordinatorReplay()
        var next = partition.locked { $0.log.logStartOffset }
        while true {
            let read: Result<LogRead, LogError> = partition.locked { replica in
                do throws(LogError) {
                    return .success(
                        try replica.log.read(
                            from: next, maxBytes: Self.chunkBytes,
                            upTo: PlantedBug.shortLoad.isPlanted
                                ? replica.highWatermark : replica.log.logEndOffset,
                            atLeastOneBatch: true))
                } catch {
                    return .failure(error)
                }
            }
            let found = try read.get()
            guard let slice = found.slice else { return replay }
            let bytes: [UInt8]
            do throws(FileError) { bytes = try slice.bytes() } catch {
                _ = partition.locked { $0.log.suspect(unreadable: error) }
                throw error
            }
            do throws(BatchError) {
                // Bytes have no padding.
                let end = try replay.replay(unsafe bytes.span.bytes, from: next, into: machine)
                next = max(end, found.nextOffset)
            } catch {
                partition.locked {
                    let reason = "\($0.log.directory), after offset \(next): \(error)"
                    $0.log.suspect(at: found.nextOffset - 1, reason: reason, rewrites: false)
                }
                throw error
            }
        }
    }
}
