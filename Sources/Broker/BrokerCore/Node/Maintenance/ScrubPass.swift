import BrokerMetrics
import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum
import PartitionCells

/// One traversal of a node's logs in order of name. It verifies each log up to the end that it had
/// when the pass reached it, and hands the findings to the repair or to the quorum.
final class ScrubPass {
    /// How often a segment that changes while it is read is verified before it is skipped.
    static let maxAttempts = 4

    /// The only topic to verify; `nil` for all logs.
    let topic: String?
    /// The offset at which the current log continues.
    private(set) var offset = Offset.zero
    private(set) var counts = ScrubProgress.Counts()
    /// The bytes that are left, estimated from the sizes at the start.
    private(set) var remainingBytes: Int
    /// The log directories that must fail, because a served partition's directory has vanished.
    var failures: [(directory: String, error: FileError)] = []
    private let environment: NodeEnvironment
    private var logs: ArraySlice<(partition: TopicPartition, bytes: Int)>
    private var end: Offset?
    private var segment: SegmentScrub?
    private var previous: SegmentScrub?
    private var attempts = 0
    /// The snapshots that are left, once the metadata log has been verified.
    private var snapshots: [(path: String, scrub: SnapshotScrub)]?

    /// - Parameter checkpoint: the position at which to start, if it has one.
    init(
        _ view: BrokerView, topic: String?, from checkpoint: ScrubCheckpoint, metadataBytes: Int,
        environment: NodeEnvironment
    ) {
        self.topic = topic
        self.environment = environment
        var all = view.allCells.map { ($0.topicPartition, $0.locked { $0.log.sizeInBytes }) }
        all.append((QuorumReplica.topicPartition, metadataBytes))
        if let topic { all.removeAll { $0.0.topic != topic } }
        if let first = checkpoint.partition { all.removeAll { $0.0 < first } }
        logs = all.sorted { $0.0 < $1.0 }.map { (partition: $0.0, bytes: $0.1) }[...]
        remainingBytes = all.reduce(0) { $0 + $1.1 }
        if partition == checkpoint.partition { offset = checkpoint.offset }
    }

    /// The current log; `nil` once the pass is complete.
    var partition: TopicPartition? { logs.first?.partition }

    /// Starts a file or verifies a part of it. Returns the requests to wake.
    func step(_ view: BrokerView, _ onController: NodeScrubber.ControllerAccess) -> [WaitTicket] {
        guard let partition else { return [] }
        guard snapshots == nil else {
            stepSnapshot(onController)
            return []
        }
        let result = readSegment()
        guard partition != QuorumReplica.topicPartition else {
            onController { [self] in advanceMetadata($0, after: result) }
            return []
        }
        var wakes: [WaitTicket] = []
        let cell = view.topic(named: partition.topic)?[partition.partition]
        if let cell, end == nil { verifyStateFiles(of: cell) }
        let hasMore = cell?.locked { replica in
            guard replica.isServing else { return false }
            if case .failure(let error) = result, hasVanished(replica.log, error) {
                fail(error)
                failures += cell.map { [($0.logDirectory, error)] } ?? []
                return false
            }
            return advance(replica.log, after: result) { finding, base in
                count(finding.path, finding.reason)
                // The repair may read an intact copy from the page cache, so it must rewrite.
                wakes +=
                    view.damage?.suspect(
                        replica.log, at: max(base, replica.log.logStartOffset),
                        reason: "\(finding.path): \(finding.reason)", rewrites: true) ?? []
            }
        }
        if hasMore != true { nextLog() }
        return wakes
    }

    /// Returns whether the log's whole directory was removed. No repair can write there, and the
    /// replica would acknowledge records that exist only in open files.
    private func hasVanished(_ log: PartitionLog, _ error: FileError) -> Bool {
        guard error.isNotFound, !log.isMoving else { return false }
        let lookup = Result { () throws(FileError) in
            try environment.fileSystem.status(log.directory)
        }
        return if case .success(nil) = lookup { true } else { false }
    }

    /// Rewrites the damaged ones from memory. A result counts only if the log has not changed them.
    private func verifyStateFiles(of cell: PartitionCell) {
        for file in cell.locked({ $0.isServing ? $0.log.stateFiles : [] }) {
            let read = damage(of: file)
            if read == .success(nil) { continue }
            do throws(FileError) {
                try cell.betweenFlushes { () throws(FileError) in
                    let log = cell.enter().log
                    defer { cell.leave() }
                    guard log.stateFiles.contains(file), let reason = try read.get() else { return }
                    count(file.path, reason)
                    try log.rewrite(file)
                }
            } catch {
                fail(error)
            }
        }
    }

    /// Reads without any lock, and retries a read that fails.
    private func damage(of file: StateFile, attempt: Int = 1) -> Result<String?, FileError> {
        do throws(FileError) {
            return .success(try file.damage(in: environment.fileSystem))
        } catch {
            return attempt < Self.maxAttempts
                ? damage(of: file, attempt: attempt + 1) : .failure(error)
        }
    }

    /// Reads without any lock. Returns whether the segment has more.
    private func readSegment() -> Result<Bool, FileError> {
        guard let segment else { return .success(false) }
        let read = segment.bytesRead
        let position = segment.position
        let result = Result { () throws(FileError) in try segment.step() }
        counts.bytes += segment.bytesRead - read
        let verified = min(segment.position - position, logs[logs.startIndex].bytes)
        logs[logs.startIndex].bytes -= verified
        remainingBytes -= verified
        return result
    }

    /// Applies the result of a read, with exclusive access to the log. Returns whether it has more.
    private func advance(
        _ log: PartitionLog, after result: Result<Bool, FileError>,
        report: (ScrubFinding, _ segment: Offset) -> Void
    ) -> Bool {
        if let current = segment {
            if result == .success(true), log.retains(current) { return true }
            attempts += 1
            let isVerified = result == .success(false) && log.confirms(current)
            if isVerified {
                for finding in current.findings { report(finding, current.offsets.lowerBound) }
            } else if attempts == Self.maxAttempts, case .failure(let error) = result {
                fail(error)
            }
            if isVerified || attempts == Self.maxAttempts {
                offset = current.offsets.upperBound
                previous = current
                attempts = 0
            }
        }
        let limit = end ?? log.logEndOffset
        end = limit
        let skipped = segment?.offsets.lowerBound
        segment = offset < limit ? log.scrub(from: offset, after: previous) : nil
        if segment?.offsets.lowerBound != skipped { attempts = 0 }
        if let segment { offset = max(offset, segment.offsets.lowerBound) }
        return segment != nil
    }

    private func advanceMetadata(_ controller: NodeController, after read: Result<Bool, FileError>)
    {
        var damage: ScrubFinding?
        // Its indexes and epochs are rebuilt at every start.
        let hasMore = advance(controller.quorum.scrubbedLog, after: read) { finding, _ in
            if case .records = finding.part { damage = finding }
        }
        if let damage {
            count(damage.path, damage.reason)
            controller.metadataDamaged(path: damage.path, reason: damage.reason)
        }
        guard !hasMore else { return }
        snapshots = controller.quorum.snapshotPaths.map {
            ($0, SnapshotScrub(path: $0, in: environment.fileSystem))
        }
    }

    private func stepSnapshot(_ onController: NodeScrubber.ControllerAccess) {
        guard let (path, scrub) = snapshots?.last else { return nextLog() }
        let read = scrub.bytesRead
        defer { counts.bytes += scrub.bytesRead - read }
        do throws(FileError) {
            if try scrub.step() { return }
        } catch {
            fail(error)
        }
        snapshots?.removeLast()
        guard let reason = scrub.damage else { return }
        onController { [self] controller in
            guard controller.quorum.snapshotPaths.contains(path) else { return }
            count(path, reason)
            controller.metadataDamaged(path: path, reason: reason)
        }
    }

    private func nextLog() {
        remainingBytes -= logs.removeFirst().bytes
        offset = .zero
        end = nil
        attempts = 0
        segment = nil
        previous = nil
        snapshots = nil
    }

    private func count(_ path: String, _ reason: String) {
        counts.findings += 1
        environment.report(.scrub(.found(path: path, reason: reason)))
    }

    private func fail(_ error: FileError) {
        counts.failures += 1
        environment.report(.scrub(.failed(reason: error.description)))
    }
}
