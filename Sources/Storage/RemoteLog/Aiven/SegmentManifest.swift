import KafkaText
import KafkaWire
import LogStorage

/// The `.rsm-manifest` object of a segment, in version 1 of the format of Aiven's plug-in.
///
/// The plug-in rejects members that it does not know, so Martlet adds none.
package struct SegmentManifest: Equatable, Sendable {
    /// The maximum size of a manifest in bytes.
    package static let maxBytes = 16 << 20

    package var topic: String
    package var topicID: KafkaUUID
    package var partition: Int32
    /// The segment's id, which is also part of its key.
    package var id: KafkaUUID
    /// The broker that uploaded the segment.
    package var broker: BrokerID
    /// When the upload started, in ms since 1970.
    package var writtenMs: Int64
    /// The leader epochs of the segment's records, ascending.
    package var epochs: [EpochStart]
    /// The segment, with all of its offsets in use.
    package var segment: RemoteSegment
    /// The positions of the compressed chunks; `nil` if the segment is not compressed.
    package private(set) var chunks: ChunkIndex?
    /// The chunk size that `bytes` declares. The plug-in reads and caches whole chunks.
    var plainChunkBytes = 4 << 20

    /// Describes an uncompressed segment. `epochs` may be the log's whole history.
    package init(
        _ segment: RemoteSegment, id: KafkaUUID, topic: String, topicID: KafkaUUID,
        partition: Int32, broker: BrokerID, writtenMs: Int64, epochs: [EpochStart]
    ) {
        self.topic = topic
        self.topicID = topicID
        self.partition = partition
        self.id = id
        self.broker = broker
        self.writtenMs = writtenMs
        self.epochs = Lineage.epochs(epochs, within: segment.offsets)
        self.segment = segment
        self.segment.used = segment.offsets
    }

    /// The size in bytes that the `.log` object must have.
    package var logBytes: Int { chunks?.storedBytes ?? segment.size }

    /// The size in bytes that the `.indexes` object must have.
    package var indexesBytes: Int {
        let all = segment.indexes
        return [all.offset, all.timestamp, all.producerSnapshot, all.leaderEpoch, all.transaction]
            .reduce(0) { max($0, $1.upperBound) }
    }

    /// Returns the id for a segment that Martlet uploads.
    ///
    /// It is a version 8 UUID, whereas Kafka's are version 4. Adoption must not pick up Martlet's
    /// segments: one that no catalog names may have a deletion in flight.
    package static func newID(using generator: inout some RandomNumberGenerator) -> KafkaUUID {
        var id = KafkaUUID.random(using: &generator)
        id.high = id.high & ~0xf000 | 0x8000
        return id
    }

    /// Returns whether `newID` created this segment id.
    package static func isMartlets(_ id: KafkaUUID) -> Bool { id.high & 0xf000 == 0x8000 }
}

// MARK: Writing

extension SegmentManifest {
    /// The content of the object for an uncompressed segment.
    package var bytes: [UInt8] {
        precondition(!segment.isCompressed, "Martlet does not upload compressed segments")
        let size = segment.size
        let chunk = plainChunkBytes
        let chunkIndex: JSONValue = [
            "type": "fixed", "originalChunkSize": .integer(chunk),
            "originalFileSize": .integer(size), "transformedChunkSize": .integer(chunk),
            "finalTransformedChunkSize": .integer(size == 0 ? 0 : (size - 1) % chunk + 1),
        ]
        let document: JSONValue = [
            "version": "1", "chunkIndex": chunkIndex, "segmentIndexes": indexesJSON,
            "compression": false, "remoteLogSegmentMetadata": metadataJSON,
        ]
        return document.bytes
    }

    private var indexesJSON: JSONValue {
        func json(_ range: Range<Int>) -> JSONValue {
            ["position": .integer(range.lowerBound), "size": .integer(range.count)]
        }
        let all = segment.indexes
        let transaction: JSONValue = all.transaction.isEmpty ? .null : json(all.transaction)
        return [
            "offset": json(all.offset), "timestamp": json(all.timestamp),
            "producerSnapshot": json(all.producerSnapshot), "leaderEpoch": json(all.leaderEpoch),
            "transaction": transaction,
        ]
    }

    private var metadataJSON: JSONValue {
        let name: JSONValue = ["topic": .string(topic), "partition": .integer(partition)]
        let owner: JSONValue = ["topicId": .string(topicID.description), "topicPartition": name]
        let identity: JSONValue = ["topicIdPartition": owner, "id": .string(id.description)]
        let starts = epochs.map { ("\($0.epoch)", JSONValue.integer($0.startOffset.rawValue)) }
        let last: Int64 = segment.offsets.upperBound.rawValue - 1
        return [
            "remoteLogSegmentId": identity,
            "startOffset": .integer(segment.offsets.lowerBound.rawValue),
            "endOffset": .integer(last), "maxTimestampMs": .integer(segment.maxTimestamp),
            "brokerId": .integer(broker.rawValue), "eventTimestampMs": .integer(writtenMs),
            "segmentLeaderEpochs": .object(JSONObject(starts)),
            "txnIdxEmpty": .boolean(segment.indexes.transaction.isEmpty),
        ]
    }
}

// MARK: Reading

extension SegmentManifest {
    /// Parses the manifest of the segment whose key, without a suffix, is `key`.
    ///
    /// - Throws: `corrupt` with the object and the reason, also for an encrypted segment.
    package init(parsing bytes: [UInt8], segmentKey key: String) throws(StoreError) {
        do throws(DataError) {
            guard bytes.count <= Self.maxBytes else {
                throw DataError("it is larger than \(Self.maxBytes) bytes")
            }
            try self.init(ManifestField(JSONValue(parsing: bytes)), key: key)
        } catch {
            throw StoreError(.corrupt, "the manifest \(key).rsm-manifest is unusable: \(error)")
        }
    }

    private init(_ root: ManifestField, key: String) throws(DataError) {
        try Self.checkFormat(root)
        let metadata = root["remoteLogSegmentMetadata"]
        let owner = metadata["remoteLogSegmentId"]["topicIdPartition"]
        let start = try metadata["startOffset"].integer(in: 0...Int64.max - 1)
        let last = try metadata["endOffset"].integer(in: start...Int64.max - 1)
        let offsets = Offset(start)..<Offset(last + 1)
        let isCompressed = try root["compression"].boolean()
        let segment = RemoteSegment(
            key: key, offsets: offsets, used: offsets,
            size: try root["chunkIndex"]["originalFileSize"].size(),
            maxTimestamp: try metadata["maxTimestampMs"].integer(in: Int64.min...Int64.max),
            indexes: try Self.indexes(root["segmentIndexes"]), isCompressed: isCompressed)
        self.init(
            segment, id: try metadata["remoteLogSegmentId"]["id"].uuid(),
            topic: try owner["topicPartition"]["topic"].string(),
            topicID: try owner["topicId"].uuid(),
            partition: try owner["topicPartition"]["partition"].integer(in: 0...Int32.max),
            broker: BrokerID(try metadata["brokerId"].integer(in: -1...Int32.max)),
            writtenMs: try metadata["eventTimestampMs"].integer(in: Int64.min...Int64.max),
            epochs: try Self.epochs(metadata["segmentLeaderEpochs"]))
        if isCompressed {
            chunks = try ChunkIndex(root["chunkIndex"])
        } else {
            try ChunkIndex.checkUntransformed(root["chunkIndex"])
        }
    }

    private static func checkFormat(_ root: ManifestField) throws(DataError) {
        let version = try root["version"].string()
        guard version == "1" else {
            throw DataError("its version is '\(version.prefix(20))', and Martlet reads version 1")
        }
        guard root["encryption"].isAbsent else {
            throw DataError(
                "the segment is encrypted (rsm.config.encryption.enabled=true), which Martlet "
                    + "does not support")
        }
        guard !root["segmentIndexes"].isAbsent else {
            throw DataError(
                "it has no segmentIndexes: the segment is in the layout that the plug-in used "
                    + "before October 2023, which Martlet does not support")
        }
    }

    private static func indexes(_ all: ManifestField) throws(DataError) -> RemoteSegment.Indexes {
        func range(_ name: String) throws(DataError) -> Range<Int> {
            let position = try all[name]["position"].size()
            return try position..<position + all[name]["size"].size()
        }
        let leaderEpoch = try range("leaderEpoch")
        let none = leaderEpoch.upperBound..<leaderEpoch.upperBound
        return RemoteSegment.Indexes(
            offset: try range("offset"), timestamp: try range("timestamp"),
            producerSnapshot: try range("producerSnapshot"), leaderEpoch: leaderEpoch,
            transaction: all["transaction"].isAbsent ? none : try range("transaction"))
    }

    private static func epochs(_ field: ManifestField) throws(DataError) -> [EpochStart] {
        var epochs: [EpochStart] = []
        for name in try field.names() {
            guard let epoch = Int32(name), epoch >= 0 else {
                throw DataError("'\(name.prefix(20))' is not a valid leader epoch")
            }
            let start = try field[name].integer(in: 0...Int64.max)
            epochs.append(EpochStart(epoch: LeaderEpoch(epoch), startOffset: Offset(start)))
        }
        epochs.sort { $0.epoch < $1.epoch }
        for (a, b) in zip(epochs, epochs.dropFirst()) {
            guard a.epoch < b.epoch, a.startOffset <= b.startOffset else {
                throw DataError("leader epoch \(b.epoch) starts before epoch \(a.epoch) ends")
            }
        }
        return epochs
    }
}
