import KafkaWire
import LogStorage

/// The segments of one partition that a remote store holds. It is immutable.
package final class Catalog: Sendable {
    package let topic: String
    package let topicID: KafkaUUID
    package let partition: Int32
    package let version: CatalogVersion
    /// When the catalog was written, in ms since 1970.
    package let writtenMs: Int64
    /// The partition's log start offset.
    package let logStartOffset: Offset
    /// The leader epochs of the offsets from `logStartOffset` to `endOffset`.
    package let epochs: [EpochStart]
    /// The segments in use, ascending. Their `used` ranges are contiguous.
    package let segments: [RemoteSegment]

    package init(
        topic: String, topicID: KafkaUUID, partition: Int32, version: CatalogVersion,
        writtenMs: Int64, logStartOffset: Offset, epochs: [EpochStart], segments: [RemoteSegment]
    ) {
        (self.topic, self.topicID, self.partition) = (topic, topicID, partition)
        (self.version, self.writtenMs) = (version, writtenMs)
        (self.logStartOffset, self.epochs, self.segments) = (logStartOffset, epochs, segments)
    }

    /// The offset after the last uploaded record; the log start offset if there are no segments.
    package var endOffset: Offset { segments.last?.used.upperBound ?? logStartOffset }

    /// Returns the index of the segment that is used for `offset`, or `nil` if there is none.
    package func segmentIndex(of offset: Offset) -> Int? {
        var (low, high) = (0, segments.count)
        while low < high {
            let middle = (low + high) / 2
            if segments[middle].used.upperBound <= offset {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low < segments.count && segments[low].used.contains(offset) ? low : nil
    }
}

/// Orders a partition's catalogs. The greatest one in the store is current.
package struct CatalogVersion: Hashable, Comparable, Sendable {
    /// The number of times that the cluster was restored from the store.
    package var generation: Int32
    /// The epoch of the leader that wrote the catalog.
    package var epoch: LeaderEpoch
    /// Increases with each catalog that a leader writes.
    package var sequence: Int64

    package init(generation: Int32, epoch: LeaderEpoch, sequence: Int64) {
        (self.generation, self.epoch, self.sequence) = (generation, epoch, sequence)
    }

    package static func < (a: Self, b: Self) -> Bool {
        (a.generation, a.epoch, a.sequence) < (b.generation, b.epoch, b.sequence)
    }
}
