import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Repairs one segment: alternates between `RepairWork` and reads from the sources. Used only on
/// the event loop of `ReplicaRepairs`.
final class RepairJob {
    /// Receives the pause in ms before the next turn, or `nil` if the job has ended.
    typealias Then = (_ pauseMs: Int64?, ClockReading) -> Void

    let cell: PartitionCell
    private(set) var status: RepairStatus
    /// The sources whose copies were damaged too when the repair was last blocked.
    private(set) var damagedSources: Set<RepairSource> = []
    /// The error of the bad block that has started the job, until `BadBlockRate` has counted it.
    var uncountedError: FileError?
    private unowned let loop: BrokerLoop
    private let reports: DamageReports
    private let work: RepairWork
    private var input: RepairWork.Input?
    /// The source of the last records. It is tried first, so that they belong to one history.
    private var source: RepairSource?
    /// The sources that have failed to supply the needed offset, or the whole compacted part.
    private var failures: [(source: RepairSource, failure: RepairSource.Failure)] = []
    private var attempts = 0
    private var fetchedBytes = 0

    private static let backoff = Backoff(first: 100, longest: 5000)
    /// After a local error, the next attempt may read and copy the whole segment again.
    private static let localBackoff = Backoff(first: 100, longest: 30_000)
    /// The number of failed attempts, about three seconds' worth, after which the log has an event.
    private static let reportedAttempt = 6

    init(
        _ finding: LogDamage.Finding, of cell: PartitionCell, _ reports: DamageReports,
        on loop: BrokerLoop
    ) {
        self.cell = cell
        self.reports = reports
        self.loop = loop
        uncountedError = finding.readError
        work = RepairWork(cell, segment: finding.segment)
        status = RepairStatus(
            partition: cell.topicPartition, topicID: cell.topicID, segment: finding.segment,
            reason: finding.reason)
    }

    /// Runs one step of disk work, and at most one read from a source.
    func takeTurn(then: @escaping Then) {
        let work = work
        let input = input.take()
        let view = loop.view
        loop.inBackground({ work.step(input, view, &$0) }) { [self] outcome, now in
            if case .rejected(let reason) = outcome, let source {
                failures.append((source, .init(reason: reason, isDamage: true)))
            } else if case .retry = input {
                failures = []
            } else if input != nil {
                status.obstacle = nil
                if work.repair?.isWide != true { failures = [] }
            }
            updateStatus()
            switch outcome {
            case .again, .rejected: then(0, now)
            case .needs(let offsets, let bytes): fetch(offsets, bytes: bytes, now: now, then: then)
            case .blocked(let reason): then(block(reason, Self.localBackoff), now)
            case .unnecessary: then(nil, now)
            case .installed(let lost, let kept):
                reports.repaired(status, fetchedBytes: fetchedBytes, lost: lost, kept: kept)
                then(nil, now)
            }
        }
    }

    private func updateStatus() {
        let segment = status.segment
        status.ranges = cell.locked { $0.log.damage[segment]?.ranges } ?? []
        status.bytesDone = work.repair?.bytesDone ?? 0
        status.bytesTotal = max(status.bytesDone, work.repair?.expectedBytes ?? 0)
        if status.obstacle == nil { status.state = work.isConfirmed ? .repairing : .verifying }
    }

    private func fetch(
        _ offsets: Range<Offset>, bytes: Int, now: ClockReading, then: @escaping Then
    ) {
        let settings = loop.view.settings.replication
        let throttle = loop.view.quotas?.follower
        let rate = settings.followerThrottledRate
        // The throttle may be removed meanwhile.
        if let ms = throttle?.pauseMs(rate: rate, now: now) { return then(min(ms, 1000), now) }
        let untried = RepairSource.all(for: cell, at: offsets.lowerBound, loop.view)
            .filter { source in !failures.contains { $0.source == source } }
        guard let next = untried.first(where: { $0 == source }) ?? untried.first else {
            return then(allSourcesFailed(offsets), now)
        }
        // The compacted part starts again only once another source has shown that it gets further.
        let startsAgain =
            next != source && work.repair.map { $0.isWide && offsets != $0.offsets } == true
        let wasInSync = next.isInSync(cell, loop.view)
        let maxBytes = max(1, min(Int32(clamping: bytes), settings.fetchMaxBytes))
        next.read(cell, from: offsets.lowerBound, maxBytes: maxBytes, on: loop, now: now) {
            [self] result, now in
            switch result {
            case .failure(let failure): failures.append((next, failure))
            case .success(let records):
                throttle?.use(records.count, rate: rate, now: now)
                reports.countFetched(records.count)
                fetchedBytes += records.count
                source = next
                let isInSync = wasInSync && next.isInSync(cell, loop.view)
                input = startsAgain ? .otherSource : .records(records, isInSync: isInSync)
            }
            then(0, now)
        }
    }

    /// Decides how to continue without `offsets`. Returns the pause in ms.
    private func allSourcesFailed(_ offsets: Range<Offset>) -> Int64 {
        let accepted =
            loop.view.controller.brokerConfigs.listIfSet(.martletRepairAcceptedLoss) ?? []
        let named = zip(status.ranges, status.lossNames).filter { accepted.contains($1) }.map(\.0)
        damagedSources = Set(failures.filter(\.failure.isDamage).map(\.source))
        if work.repair?.isWide == true {
            if !named.isEmpty || failures.allSatisfy({ $0.failure.isDamage || $0.source == .store })
            {
                input = .narrow
            }
        } else if named.contains(where: { offsets.clamped(to: $0) == offsets }) {
            input = .acceptedLoss
        }
        guard input == nil else { return 0 }
        input = .retry
        let reasons = failures.map { "\($0.source): \($0.failure.reason)" }.joined(separator: "; ")
        return block(
            "cannot fetch offsets \(offsets.lowerBound) to \(offsets.upperBound - 1) "
                + "(\(failures.isEmpty ? "there is no other copy" : reasons))", Self.backoff)
    }

    private func block(_ reason: String, _ backoff: Backoff) -> Int64 {
        status.state = .blocked
        status.obstacle = reason
        attempts += 1
        if attempts == Self.reportedAttempt {
            loop.emit(.report(.log(.repair(.blocked(status.partition, reason: reason)))))
        }
        return backoff.delay(after: min(attempts, 16))
    }
}
