import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum
import PartitionCells

/// Decides when a node verifies its logs, limits the rate, and stores the position (ADR 56). At
/// the end of a pass, it starts the comparison of the replicas (ADR 73).
///
/// The owner calls `step` on an I/O thread whenever `waitMs` returns 0. Not thread-safe.
package final class NodeScrubber {
    /// Runs a closure on the controller's thread, and returns after it.
    package typealias ControllerAccess = (@escaping (NodeController) -> Void) -> Void

    /// How late a step may be without lowering the rate, in ms.
    package static let slackMs: Int64 = 25
    /// The time after the node's start at which a stored schedule continues, in ms.
    static let resumeDelayMs: Int64 = 55_000
    /// The time after its start at which a node that was never scrubbed starts, in ms.
    static let firstDelayMs: Int64 = 3_600_000
    /// The time between two writes of the position, in ms.
    static let checkpointMs: Int64 = 60_000
    /// The minimum cost of a step, which limits the rate of small files.
    private static let minStepBytes = 4096

    private let environment: NodeEnvironment
    private let createdMs: Int64
    private var isLoaded = false
    private var checkpoint = ScrubCheckpoint()
    private var storedMs: Int64 = 0
    /// The pass over all logs, and the pass over one topic that interrupts it.
    private var pass: ScrubPass?
    private var topicPass: ScrubPass?
    private var status = ScrubProgress.Status()
    /// The bytes of the last step, and the monotonic time from which they count against the rate.
    private var debt: (bytes: Int, sinceNs: Int64)
    /// When to check again whether the partitions are open, in monotonic ms.
    private var retryMs: Int64

    /// Performs no I/O.
    package init(environment: NodeEnvironment, now: ClockReading) {
        self.environment = environment
        createdMs = now.monotonicMs
        retryMs = now.monotonicMs
        debt = (0, now.monotonicNs)
    }

    /// Returns the time until the next step is due under the current configs. Performs no I/O.
    package func waitMs(_ view: BrokerView, now: ClockReading) -> Int64 {
        guard let progress = view.scrub else { return .max }
        let retry = max(0, retryMs - now.monotonicMs)
        if request(view) != status.request || progress.comparisons?.awaitsResume == true {
            return retry
        }
        if topicPass != nil || pass != nil {
            return max(retry, (paidNs(view) - now.monotonicNs) / 1_000_000)
        }
        return max(retry, scheduleMs(view, now))
    }

    /// Does one unit of work, which reads about 64 KiB. Blocks on the disk.
    package func step(
        _ view: BrokerView, now: ClockReading, onController: ControllerAccess
    ) -> MaintenanceOutcome {
        var outcome = MaintenanceOutcome()
        guard let progress = view.scrub else { return outcome }
        if request(view) == status.request, let current = topicPass ?? pass {
            let before = current.counts
            outcome.wakes = current.step(view, onController)
            outcome.failures = exchange(&current.failures, with: [])
            status.totals.add(current.counts, since: before)
            if status.isRequestPending {
                status.requested = current.counts
            }
            let since = max(paidNs(view), now.monotonicNs - Self.slackMs * 1_000_000)
            debt = (max(current.counts.bytes - before.bytes, Self.minStepBytes), since)
        } else {
            outcome.wakes = plan(progress, now, onController)
        }
        outcome.wakes += conclude(view, progress, now)
        return outcome
    }

    // MARK: Schedule

    private func request(_ view: BrokerView) -> String? {
        view.controller.brokerConfigs.text(.martletScrubRequest)
    }

    private func intervalMs(_ view: BrokerView) -> Int64 {
        view.controller.brokerConfigs.number(.martletScrubIntervalMs)
    }

    /// Returns when the rate allows the next step, in monotonic ns.
    private func paidNs(_ view: BrokerView) -> Int64 {
        let rate = view.controller.brokerConfigs.number(.martletScrubBytesPerSecond)
        return debt.sinceNs + Int64(debt.bytes).saturatingProduct(1_000_000_000) / max(1, rate)
    }

    /// Returns the time until a pass starts or resumes without a new request.
    private func scheduleMs(_ view: BrokerView, _ now: ClockReading) -> Int64 {
        let interval = intervalMs(view)
        let uptime = now.monotonicMs - createdMs
        if status.isRequestPending { return 0 }
        guard interval > 0 else { return .max }
        let delay = min(interval, Self.resumeDelayMs) - uptime
        if !isLoaded || checkpoint.partition != nil { return delay }
        if checkpoint.startedMs == 0 { return min(interval, Self.firstDelayMs) - uptime }
        // A start in the future, from a wrong clock, delays the next pass by one interval at most.
        return max(delay, interval - abs(now.wallMs.saturatingDifference(checkpoint.startedMs)))
    }

    /// Accepts a request, or starts the pass that is due, once the node's partitions are open.
    /// Returns the tickets to wake.
    private func plan(_ progress: ScrubProgress, _ now: ClockReading, _ access: ControllerAccess)
        -> [WaitTicket]
    {
        var node: (view: BrokerView, metadataBytes: Int)?
        access { controller in
            guard controller.lifecycle.isServing || !progress.isBroker else { return }
            node = (controller.currentView, controller.quorum.scrubbedLog.sizeInBytes)
        }
        // This also lets the owner's view catch up with the controller's.
        retryMs = now.monotonicMs + (node == nil ? 500 : Self.slackMs)
        guard let (view, metadataBytes) = node else { return [] }
        let wakes = progress.comparisons?.resume(view) ?? []
        func start(_ topic: String?, from position: ScrubCheckpoint) -> ScrubPass {
            let pass = ScrubPass(
                view, topic: topic, from: position, metadataBytes: metadataBytes,
                environment: environment)
            environment.report(.scrub(.started(topic: topic, bytes: pass.remainingBytes)))
            return pass
        }
        load(from: progress.directory)
        if request(view) != status.request, let topic = accept(request(view)) {
            topicPass = start(topic, from: ScrubCheckpoint())
        }
        guard topicPass == nil, pass == nil, scheduleMs(view, now) <= 0 else { return wakes }
        if checkpoint.partition == nil { checkpoint.startedMs = max(1, now.wallMs) }
        pass = start(nil, from: checkpoint)
        store(in: progress.directory, now)
        return wakes
    }

    /// Replaces the previous request with one of the form `ID` or `ID:TOPIC`. Returns the topic, if
    /// it must be verified.
    private func accept(_ request: String?) -> String? {
        status.request = request
        status.requested = .init()
        status.isRequestPending = false
        topicPass = nil
        guard let request else { return nil }
        let isNew = Self.checksum(request) != checkpoint.request
        if let colon = request.firstIndex(of: ":") {
            status.isRequestPending = isNew
            return isNew ? String(request[colon...].dropFirst()) : nil
        }
        status.isRequestPending = isNew || checkpoint.partition != nil
        if isNew {
            pass = nil
            checkpoint.partition = nil
            checkpoint.request = Self.checksum(request)
        }
        return nil
    }

    private static func checksum(_ request: String) -> UInt32 {
        let bytes = Array(request.utf8)
        // Bytes have no padding.
        return unsafe CRC32C.checksum(bytes.span.bytes)
    }

    /// Ends a pass that is complete or was turned off, and publishes the status. Returns the
    /// tickets to wake.
    private func conclude(_ view: BrokerView, _ progress: ScrubProgress, _ now: ClockReading)
        -> [WaitTicket]
    {
        let interval = intervalMs(view)
        var wakes: [WaitTicket]?
        if let done = topicPass ?? pass, done.partition == nil {
            wakes = progress.comparisons?.startPass(
                topic: done.topic, isRequested: status.isRequestPending, view)
            if done === topicPass {
                topicPass = nil
                checkpoint.request = Self.checksum(status.request ?? "")
            } else {
                pass = nil
                checkpoint.partition = nil
                checkpoint.offset = .zero
                checkpoint.verifiedMs = checkpoint.startedMs
            }
            status.isRequestPending = false
            store(in: progress.directory, now)
            let findings = done.counts.findings
            let failures = done.counts.failures
            environment.report(
                .scrub(.finished(topic: done.topic, findings: findings, failures: failures)))
        } else if pass != nil, topicPass == nil {
            let pauses = interval == 0 && !status.isRequestPending
            if pauses || now.monotonicMs >= storedMs + Self.checkpointMs {
                store(in: progress.directory, now)
            }
            if pauses { pass = nil }
        }
        let age = now.wallMs.saturatingDifference(checkpoint.startedMs)
        status.remainingBytes = (topicPass ?? pass)?.remainingBytes
        status.verifiedMs = checkpoint.verifiedMs
        let isOverdue = pass != nil && interval > 0 && age > interval
        if let pass, isOverdue, !status.isOverdue {
            environment.report(.scrub(.overdue(remainingBytes: pass.remainingBytes)))
        }
        status.isOverdue = isOverdue
        progress.status = status
        return wakes ?? []
    }

    // MARK: The checkpoint

    private func load(from directory: String) {
        guard !isLoaded else { return }
        isLoaded = true
        do throws(LogDirectoryError) {
            checkpoint = try ScrubCheckpoint(in: directory, environment.fileSystem)
        } catch {
            environment.report(.scrub(.failed(reason: "\(error)")))
        }
    }

    private func store(in directory: String, _ now: ClockReading) {
        storedMs = now.monotonicMs
        if let pass {
            checkpoint.partition = pass.partition
            checkpoint.offset = pass.offset
        }
        do throws(FileError) {
            try checkpoint.write(in: directory, environment.fileSystem)
        } catch {
            environment.report(.scrub(.failed(reason: error.description)))
        }
    }
}
