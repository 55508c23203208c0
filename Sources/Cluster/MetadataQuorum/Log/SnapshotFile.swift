import KafkaProtocol
import KafkaRecords
import KafkaText
import KafkaWire
import LogStorage

/// Identifies a snapshot by the prefix of the metadata log that it covers.
public struct SnapshotID: Hashable, Comparable, Sendable {
    /// One past the last offset that it contains.
    public var endOffset: Offset
    /// The epoch of the last record that it contains.
    public var epoch: LeaderEpoch

    public init(endOffset: Offset, epoch: LeaderEpoch) {
        self.endOffset = endOffset
        self.epoch = epoch
    }
    public static func < (a: SnapshotID, b: SnapshotID) -> Bool {
        (a.endOffset, a.epoch) < (b.endOffset, b.epoch)
    }

    /// The snapshot's file name, such as `00000000000000000064-0000000001.checkpoint`.
    public var fileName: String {
        let offset = "\(endOffset.rawValue)".zeroPadded(to: 20)
        return offset + "-" + "\(epoch.rawValue)".zeroPadded(to: 10) + ".checkpoint"
    }

    /// Parses the file name of a complete snapshot. Returns `nil` for any other name.
    public init?(fileName: String) {
        let suffix = ".checkpoint"
        guard fileName.hasSuffix(suffix) else { return nil }
        let stem = fileName.dropLast(suffix.count)
        guard stem.utf8.count == 31 else { return nil }
        let parts = stem.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2, parts[0].utf8.count == 20, let offset = Int64(parts[0]),
            let epoch = Int32(parts[1]), offset >= 0, epoch >= 0
        else { return nil }
        self.init(endOffset: Offset(offset), epoch: LeaderEpoch(epoch))
    }
}

/// The contents of a snapshot or of `bootstrap.checkpoint`: control records and metadata records.
///
/// On disk: a batch with the snapshot header and any other control records, batches of metadata
/// records, and a batch with the snapshot footer. Offsets start at 0 (KIP-630).
public struct SnapshotContents: Sendable {
    /// The timestamp of the last record in the log that the snapshot contains, in ms.
    public var lastTimestamp: Int64
    /// The `kraft.version` and the voters, if the quorum stores them in its log (KIP-853).
    public var kraftVersion: KRaftVersionRecord?
    public var voters: VotersRecord?
    public var records: [MetadataRecord]

    public init(
        lastTimestamp: Int64 = 0, kraftVersion: KRaftVersionRecord? = nil,
        voters: VotersRecord? = nil, records: [MetadataRecord] = []
    ) {
        self.lastTimestamp = lastTimestamp
        self.kraftVersion = kraftVersion
        self.voters = voters
        self.records = records
    }

    /// The maximum number of records in one batch of a snapshot.
    static let recordsPerBatch = 1024

    /// Returns the encoded file. `version` selects each record's version.
    public func encoded(
        epoch: LeaderEpoch, now: Int64, version: (MetadataRecord) -> Int16
    ) throws(QuorumError) -> [UInt8] {
        var controls: [QuorumControlRecord] = [
            .snapshotHeader(SnapshotHeaderRecord(lastContainedLogTimestamp: lastTimestamp))
        ]
        if let kraftVersion { controls.append(.kraftVersion(kraftVersion)) }
        if let voters { controls.append(.voters(voters)) }
        var offset = Offset.zero
        var bytes = try MetadataBatch.control(controls, at: offset, epoch: epoch, now: now)
        offset = offset + Int64(controls.count)
        var index = 0
        while index < records.count {
            let chunk = Array(records[index..<min(index + Self.recordsPerBatch, records.count)])
            bytes += try MetadataBatch.data(
                chunk, at: offset, epoch: epoch, now: now, version: version)
            offset = offset + Int64(chunk.count)
            index += chunk.count
        }
        bytes += try MetadataBatch.control(
            [.snapshotFooter(SnapshotFooterRecord())], at: offset, epoch: epoch, now: now)
        return bytes
    }

    /// Reads a snapshot; throws when it is damaged or has no footer.
    public init(decoding bytes: [UInt8], path: String) throws(QuorumError) {
        self.init()
        var hasFooter = false
        for batch in try MetadataBatch.all(in: bytes, path: path) {
            for control in batch.controls {
                switch control {
                case .snapshotHeader(let header): lastTimestamp = header.lastContainedLogTimestamp
                case .snapshotFooter: hasFooter = true
                case .kraftVersion(let record): kraftVersion = record
                case .voters(let record): voters = record
                case .leaderChange: break
                }
            }
            records += batch.records
        }
        guard hasFooter else { throw .corrupt(path, "the snapshot has no footer") }
    }
}
