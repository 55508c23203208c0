import KafkaWire

/// An uploaded segment: three objects in the layout of Aiven's plug-in for Apache Kafka.
package struct RemoteSegment: Hashable, Sendable {
    /// The positions of the segment's other files within its `.indexes` object.
    package struct Indexes: Hashable, Sendable {
        package var offset: Range<Int>
        package var timestamp: Range<Int>
        /// The producer state at the segment's end offset.
        package var producerSnapshot: Range<Int>
        package var leaderEpoch: Range<Int>
        /// Empty if the segment has no abort markers.
        package var transaction: Range<Int>

        package init(
            offset: Range<Int>, timestamp: Range<Int>, producerSnapshot: Range<Int>,
            leaderEpoch: Range<Int>, transaction: Range<Int>
        ) {
            self.offset = offset
            self.timestamp = timestamp
            self.transaction = transaction
            self.producerSnapshot = producerSnapshot
            self.leaderEpoch = leaderEpoch
        }
    }

    /// The endings of the objects' keys.
    static let suffixes = [".rsm-manifest", ".indexes", ".log"]

    /// The key of the objects, without their suffixes.
    package var key: String
    /// The offsets that the objects cover. The lower bound is the base offset of the indexes.
    package var offsets: Range<Offset>
    /// The offsets for which this segment is read. Replicas roll at different offsets, so the
    /// objects of successive leaders overlap, and an unclean election can invalidate a suffix.
    package var used: Range<Offset>
    /// The size of the batches in bytes, before any compression of the object.
    package var size: Int
    /// The largest record timestamp.
    package var maxTimestamp: Int64
    package var indexes: Indexes
    /// Whether the `.log` object consists of Zstandard chunks, which its manifest locates.
    package var isCompressed: Bool
    /// In a backup, a hash of the batches' offsets and CRCs; `nil` if the entry must be replaced.
    package var fingerprint: UInt32?
    /// The CRC-32C of each of `indexes.parts`; `nil` if the uploader recorded none.
    package var indexChecksums: [UInt32]?

    package init(
        key: String, offsets: Range<Offset>, used: Range<Offset>, size: Int, maxTimestamp: Int64,
        indexes: Indexes, isCompressed: Bool = false
    ) {
        self.key = key
        self.offsets = offsets
        self.used = used
        self.size = size
        self.maxTimestamp = maxTimestamp
        self.indexes = indexes
        self.isCompressed = isCompressed
    }

    /// The key of the object with the batches.
    package var logKey: String { key + ".log" }
    /// The key of the object with the indexes.
    package var indexesKey: String { key + ".indexes" }
    /// The key of the manifest, which is written last.
    package var manifestKey: String { key + ".rsm-manifest" }
    /// The keys of all three objects.
    package var objectKeys: [String] { Self.suffixes.map { key + $0 } }
}
