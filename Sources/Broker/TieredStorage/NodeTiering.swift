import BrokerMetrics
import KafkaReplication
import KafkaWire
import PartitionCells
import RemoteLog

/// A node's work with remote stores: uploads, expiry, downloads and the backup of the metadata.
///
/// It exists only on a node that has a store, and runs on one thread. Producing and local reads
/// never wait for it.
package final class NodeTiering {
    /// The actions that the shell must perform after a call.
    package struct Effects {
        /// Store requests and background jobs.
        package var work: [StoreScheduler.Effect] = []
        /// Wakes, flushes, file deletions and failed directories.
        package var outcome = MaintenanceOutcome()
        /// Work for the event loops, by index.
        package var loopJobs: [(loop: Int32, run: @Sendable (any TierLoop, ClockReading) -> Void)] =
            []
        /// Work for the controller thread.
        package var controllerJobs: [@Sendable (any TierController) -> Void] = []
    }

    /// Work for the tiering thread, with the receiver of its result.
    package typealias Call<Value> = @Sendable (NodeTiering, @escaping (Value) -> Void) -> Void

    let context: TieringContext
    let ownership: StoreOwnership
    let uploads: NodeUploads
    package let downloads: Downloads
    package let sources: SourceTopics
    package let rebuilds: RebuildDownloads
    package let points: RecoveryPoints
    private let resumes: ReplicaResumes
    private let backups: MetadataBackups
    private let deletions: DeferredDeletions

    /// Creates the core. The shell calls `published` next.
    package init(host: any TierHost, seed: UInt64, now: ClockReading) {
        context = TieringContext(host: host, seed: seed, now: now)
        ownership = StoreOwnership(context)
        uploads = NodeUploads(context, ownership: ownership)
        sources = SourceTopics(context)
        downloads = Downloads(context, uploads: uploads, sources: sources)
        rebuilds = RebuildDownloads(context)
        resumes = ReplicaResumes(context, ownership: ownership)
        backups = MetadataBackups(context, ownership: ownership)
        deletions = DeferredDeletions(context, uploads: uploads, backups: backups)
        points = RecoveryPoints(context, ownership: ownership, uploads: uploads)
        ownership.onChange = { [unowned self] in
            context.metrics.hasWrongStore = ownership.conflict?.hasRival == false
            uploads.viewChanged()
            backups.viewChanged()
            points.viewChanged()
        }
    }

    /// Handles a new view. A shell may skip views that a later one has replaced.
    package func published(_ host: any TierHost, now: ClockReading) {
        setTime(now)
        context.host = host
        ownership.viewChanged()
        uploads.viewChanged()
        resumes.viewChanged()
        sources.viewChanged()
        backups.viewChanged()
        deletions.viewChanged()
        points.viewChanged()
    }

    /// Runs a job from an event loop.
    package func submit(_ job: TieringJob, now: ClockReading) {
        setTime(now)
        job.run(self)
    }

    /// Handles the outcome of a store request.
    package func completed(
        _ ticket: StoreScheduler.Ticket, _ outcome: StoreOutcome, now: ClockReading
    ) {
        setTime(now)
        context.scheduler.completed(ticket, outcome)
    }

    /// Handles the result of a background job.
    package func finished(
        _ ticket: StoreScheduler.Ticket, _ result: any Sendable, now: ClockReading
    ) {
        setTime(now)
        context.scheduler.finished(ticket, result)
    }

    /// Runs the timers that are due.
    package func timersDue(now: ClockReading) {
        setTime(now)
        context.scheduler.advance()
    }

    /// When `timersDue` must be called, in monotonic ms; `nil` if no timer is pending.
    package var nextDeadline: Int64? { context.scheduler.nextDeadline }

    /// Returns the effects accumulated since the last call.
    package func takeEffects() -> Effects {
        var effects = context.effects
        context.effects = Effects()
        effects.work = context.scheduler.takeEffects()
        return effects
    }

    /// Abandons all work in flight. The shell makes no further calls.
    package func stop() { context.scheduler.stop() }

    private func setTime(_ now: ClockReading) {
        context.scheduler.setTime(monotonicMs: now.monotonicMs, wallMs: now.wallMs)
    }
}

/// Work that an event loop submits to the node's `NodeTiering`.
public struct TieringJob: Sendable {
    let run: @Sendable (NodeTiering) -> Void

    package init(_ run: @escaping @Sendable (NodeTiering) -> Void) { self.run = run }

    /// Creates a job that passes its result to the request that waits under `ticket`.
    package init<Value: Sendable>(_ work: @escaping NodeTiering.Call<Value>, for ticket: WaitTicket)
    {
        run = { tiering in
            work(tiering) { [unowned tiering] value in
                tiering.context.onLoop(ticket.loop) { $0.resume(ticket, with: value, now: $1) }
            }
        }
    }
}
