import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// Appends records from the store to a follower's log, as if the leader had sent them.
///
/// It bridges the gap between the last usable producer snapshot and the leader's local log, which
/// lies within a segment that an unclean election has cut.
package final class RemoteCopy {
    /// The follower, and the records that it needs.
    package struct Target: Sendable {
        let cell: PartitionCell
        let leader: BrokerID
        let epoch: LeaderEpoch
        let catalog: Catalog
        /// The offset at which the copy ends.
        let end: Offset

        package init(
            cell: PartitionCell, leader: BrokerID, epoch: LeaderEpoch, catalog: Catalog, end: Offset
        ) {
            self.cell = cell
            self.leader = leader
            self.epoch = epoch
            self.catalog = catalog
            self.end = end
        }
    }

    /// The result of appending the batches of one download.
    private enum Step: Sendable {
        case advanced
        /// The log has all records that the segment is used for.
        case segmentEnded
        case failed(StoreError)
        case directoryFailed(FileError)
    }

    /// The size of a download.
    private static let stepBytes = 4 << 20

    private let target: Target
    private let context: TieringContext
    private let then: StoreClient.Then<Void>
    /// The segments that are not copied yet.
    private var segments: ArraySlice<RemoteSegment>

    init(_ target: Target, _ context: TieringContext, then: @escaping StoreClient.Then<Void>) {
        let start = target.cell.locked { $0.log.logEndOffset }
        segments = target.catalog.segments.drop { $0.used.upperBound <= start }
            .prefix { $0.used.lowerBound < target.end }
        self.target = target
        self.context = context
        self.then = then
    }

    /// Copies the remaining segments.
    func advance() {
        guard let segment = segments.popFirst() else { return then(.success(())) }
        let client = context.scheduler.client()
        copy(SegmentBatches(segment, from: client, chunkBytes: Self.stepBytes), of: segment)
    }

    private func copy(_ reader: SegmentBatches, of segment: RemoteSegment) {
        reader.next { [self, target] result in
            result.continuing(then) { chunk in
                guard let chunk else { return advance() }
                let work: @Sendable () -> Step = { Self.append(chunk, of: segment, to: target) }
                context.scheduler.inBackground(work) { [self] step in
                    switch step {
                    case .advanced: copy(reader, of: segment)
                    case .segmentEnded: advance()
                    case .failed(let error): then(.failure(error))
                    case .directoryFailed(let error):
                        context.effects.outcome.failures.append((target.cell.logDirectory, error))
                        then(.failure(StoreError(.localFile, error.description)))
                    }
                }
            }
        }
    }

    /// Appends the batches that the log needs. Blocks.
    private static func append(
        _ chunk: SegmentBatches.Chunk, of segment: RemoteSegment, to target: Target
    ) -> Step {
        let bytes = chunk.bytes
        let end = min(segment.used.upperBound, target.end)
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        for batch in chunk.batches {
            guard batch.header.baseOffset < end else { return .segmentEnded }
            let position = chunk.position + batch.range.lowerBound
            let failure = append(
                span.extracting(batch.range), batch.header, to: target,
                damaged: "the object \(segment.logKey) is damaged at byte \(position)")
            if let failure { return failure }
            if batch.header.nextOffset >= end { return .segmentEnded }
        }
        return .advanced
    }

    /// Appends one batch unless the log already has it. Returns `nil` on success.
    private static func append(
        _ batch: RawSpan, _ header: RecordBatchHeader, to target: Target, damaged: String
    ) -> Step? {
        let replica = target.cell.enter()
        defer { target.cell.leave() }
        guard replica.follows(target.leader, in: target.epoch) else {
            return .failed(StoreError(.localFile, "the partition's leader has changed"))
        }
        guard header.nextOffset > replica.log.logEndOffset else { return nil }
        do throws(AppendError) {
            try replica.appendAsFollower(batch, epoch: target.epoch)
        } catch {
            if case .io(let cause) = error { return .directoryFailed(cause) }
            return .failed(StoreError(.corrupt, "\(damaged): \(error)"))
        }
        guard replica.log.logEndOffset == header.nextOffset else {
            return .failed(StoreError(.corrupt, "\(damaged): its leader epoch is too high"))
        }
        return nil
    }
}
