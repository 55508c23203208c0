import KafkaRecords
import KafkaWire
import LogStorage
import RemoteLog
import Replication

/// Appends records from the store to a follower's log, as if the leader had sent them.
///
/// It bridges the gap between the last usable producer snapshot and the leader's local log, which
/// lies within a segment that an unclean election has cut.
final class RemoteCopy {
    /// The follower, and the records that it needs.
    struct Target: Sendable {
        let cell: PartitionCell
        let leader: BrokerID
        let epoch: LeaderEpoch
        let catalog: Catalog
        /// The offset at which the copy ends.
        let end: Offset
    }

    /// The result of appending the batches of one download.
    private enum Step: Sendable {
        /// The next batch starts after `bytes`, and needs a download of at least `needed` bytes.
        case advanced(bytes: Int, needed: Int)
        /// The log has all records that the segment is used for.
        case segmentEnded
        case failed(StoreError)
        case directoryFailed(FileError)
    }

    /// The size of a download, unless one batch is larger.
    private static let stepBytes = 4 << 20

    private let target: Target
    private let context: TieringContext
    private let then: StoreClient.Then<Void>
    private let downloader: SegmentDownloader
    /// The segments that are not copied yet.
    private var segments: ArraySlice<RemoteSegment>
    /// The position of the next batch in the first of them.
    private var position = 0

    init(_ target: Target, _ context: TieringContext, then: @escaping StoreClient.Then<Void>) {
        let start = target.cell.locked { $0.log.logEndOffset }
        segments = target.catalog.segments.drop { $0.used.upperBound <= start }
            .prefix { $0.used.lowerBound < target.end }
        downloader = SegmentDownloader(context.scheduler.client())
        (self.target, self.context, self.then) = (target, context, then)
    }

    /// Downloads and appends the next batches, of which the first has at most `needed` bytes.
    func advance(needed: Int = 0) {
        guard let segment = segments.first else { return then(.success(())) }
        guard position < segment.size else { return apply(.segmentEnded) }
        let range = position..<position + min(max(needed, Self.stepBytes), segment.size - position)
        let file: any StorageFile
        do throws(FileError) {
            file = try MemoryFileSystem().open("/batches", .create)
        } catch {
            return then(.failure(StoreError(.localFile, error.description)))
        }
        downloader.download(segment, range: range, into: file) { [self, target] result in
            if case .failure = result { return then(result) }
            context.scheduler.inBackground(
                { Self.append(file, range, of: segment, to: target) }, then: apply)
        }
    }

    private func apply(_ step: Step) {
        switch step {
        case .advanced(let bytes, let needed):
            position += bytes
            advance(needed: needed)
        case .segmentEnded:
            (segments, position) = (segments.dropFirst(), 0)
            advance()
        case .failed(let error): then(.failure(error))
        case .directoryFailed(let error):
            context.effects.outcome.failures.append((target.cell.logDirectory, error))
            then(.failure(StoreError(.localFile, error.description)))
        }
    }

    /// Appends the complete batches in `file`, which holds `range` of the segment. Blocks.
    private static func append(
        _ file: any StorageFile, _ range: Range<Int>, of segment: RemoteSegment, to target: Target
    ) -> Step {
        let bytes: [UInt8]
        do throws(FileError) { bytes = try file.readBytes(at: 0, count: range.count) } catch {
            return .failed(StoreError(.localFile, error.description))
        }
        // Bytes have no padding.
        let span = unsafe bytes.span.bytes
        var next = 0
        while next < bytes.count {
            if next > 0, bytes.count - next < RecordBatchHeader.byteCount { break }
            let place = range.lowerBound + next
            let damaged = "the object \(segment.logKey) is damaged at byte \(place)"
            guard let header = try? RecordBatchHeader(span, at: next),
                header.sizeInBytes <= segment.size - place
            else { return .failed(StoreError(.corrupt, damaged)) }
            guard header.sizeInBytes <= bytes.count - next else {
                return .advanced(bytes: next, needed: header.sizeInBytes)
            }
            guard header.baseOffset < min(segment.used.upperBound, target.end) else {
                return .segmentEnded
            }
            let batch = span.extracting(next..<next + header.sizeInBytes)
            if let failure = append(batch, header, to: target, damaged: damaged) { return failure }
            next += header.sizeInBytes
        }
        return .advanced(bytes: next, needed: 0)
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
