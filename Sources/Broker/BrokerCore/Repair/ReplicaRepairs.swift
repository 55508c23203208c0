import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Runs a `RepairJob` for each damaged segment of the node, on its first event loop (ADR 55).
/// Without damage, it has no timer.
final class ReplicaRepairs {
    /// The number of jobs that may use a disk or a source at once.
    private static let maxRunning = 2

    private var jobs: [TopicPartition: [RepairJob]] = [:]
    /// The jobs that wait for a turn. One that can continue stays first, so that few unfinished
    /// copies take disk space.
    private var ready: [RepairJob] = []
    private var running = 0
    private var badBlocks = BadBlockRate()
    private let reductions = ReductionChecks()

    /// Handles a new view, which may have a damaged replica or a new role for one.
    func viewChanged(on loop: BrokerLoop) {
        guard loop.index == WaitTicket.repairs.loop else { return }
        for partition in jobs.keys.sorted() { update(partition, on: loop) }
        startQueued(on: loop)
        reductions.viewChanged(on: loop)
    }

    /// Starts the repairs of the replicas that were reported.
    func startQueued(on loop: BrokerLoop) {
        for partition in loop.view.damage?.takeQueued(in: loop.view) ?? [] {
            update(partition, on: loop)
        }
        while running < Self.maxRunning, !ready.isEmpty { run(ready.removeFirst(), on: loop) }
    }

    private func run(_ job: RepairJob, on loop: BrokerLoop) {
        running += 1
        job.takeTurn { [self, unowned loop] pauseMs, now in
            running -= 1
            let directory = job.cell.logDirectory
            if let error = job.uncountedError.take(),
                let failure = badBlocks.record(error, in: directory, now: now.monotonicMs)
            {
                loop.emit(.directoryFailed(path: directory, failure))
            }
            switch pauseMs {
            case nil: jobs[job.status.partition]?.removeAll { $0 === job }
            case 0: ready.insert(job, at: 0)
            case let ms?:
                loop.after(ms, now: now) { [self] loop, _ in
                    ready.append(job)
                    startQueued(on: loop)
                }
            }
            update(job.status.partition, on: loop)
            startQueued(on: loop)
        }
    }

    /// Creates the missing jobs of a partition, and publishes their status.
    private func update(_ partition: TopicPartition, on loop: BrokerLoop) {
        guard let reports = loop.view.damage else { return }
        var own = jobs[partition] ?? []
        if let cell = loop.view.topic(named: partition.topic)?[partition.partition] {
            let findings = cell.locked { $0.log.failure == nil ? $0.log.damage.findings : [] }
            let known = Set(own.map(\.status.segment))
            let new = findings.filter { !known.contains($0.segment) }
                .map { RepairJob($0, of: cell, reports, on: loop) }
            own += new
            ready += new
            updateRole(of: cell, own.filter { $0.cell === cell }, on: loop)
        }
        jobs[partition] = own.isEmpty ? nil : own
        reports.publish(own.map(\.status), of: partition)
    }

    /// Withdraws a leader that cannot read some records until it is repaired, unless the other
    /// in-sync replicas cannot read them either. A follower stays in the ISR.
    private func updateRole(of cell: PartitionCell, _ jobs: [RepairJob], on loop: BrokerLoop) {
        let view = loop.view
        let key = ReplicaKey(cell)
        guard let image = view.partition(key) else { return }
        let node = view.settings.nodeID.rawValue
        let hasBetterReplica = jobs.contains { job in
            !job.status.ranges.isEmpty
                && image.isr.contains { $0 != node && !job.damagedSources.contains(.broker($0)) }
        }
        let isOn = hasBetterReplica && (image.leader == node || view.isWithdrawn(cell))
        let committed = cell.locked { $0.highWatermark }
        view.withdrawals[blocksFollowers: key] =
            image.leader == node
            && jobs.contains { job in
                job.status.state == .blocked
                    && job.status.ranges.contains { $0.upperBound > committed }
            }
        let wakes = view.withdrawals.set(.damaged, isOn: isOn, for: key)
        if !wakes.isEmpty { loop.emit(.wake(wakes)) }
        let isElectable = (image.isr + image.eligibleLeaderReplicas).contains(node)
        cell.locked { $0.log.damage.mayTruncateFurther = !jobs.isEmpty && !isElectable }
    }
}
