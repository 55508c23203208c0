import ClusterController
import KafkaWire
import PartitionCells

/// The encoded brokers and partitions of the Metadata responses that were built from one view.
///
/// All event loops and I/O threads share it, and it is dropped with the view. The lock is not held
/// while encoding, so concurrent requests may both encode a part that is missing.
final class MetadataCache: @unchecked Sendable {
    // Sendable: `parts` and `storedBytes` are accessed only with `lock` held.

    private struct Format: Hashable {
        let listener: String
        let version: Int16
    }

    /// The parts in one format.
    private final class Parts {
        let encoder: MetadataEncoder
        var partitions: [KafkaUUID: EncodedPartitions] = [:]

        init(_ encoder: MetadataEncoder) { self.encoder = encoder }
    }

    /// The default limit on the cached partitions, in bytes: about 750,000 with three replicas.
    static let defaultMaxBytes = 32 << 20

    private let lock: any PartitionLock
    private let maxBytes: Int
    private var parts: [Format: Parts] = [:]
    private var storedBytes = 0

    /// - Parameter maxBytes: The limit beyond which partitions are encoded for each response.
    init(lock: any PartitionLock, maxBytes: Int = defaultMaxBytes) {
        self.lock = lock
        self.maxBytes = maxBytes
    }

    /// The size of the cached partitions, in bytes.
    var byteCount: Int { lock.locked { storedBytes } }

    /// Completes `outline`. The image of `cluster`, and `lingering`, must be those of the view.
    func response(
        _ outline: MetadataOutline, of cluster: ClusterView, version: Int16, lingering: Set<Int32>
    ) -> EncodedMetadataResponse {
        let format = Format(listener: cluster.listener, version: version)
        let known =
            lock.locked { parts[format] }
            ?? add(MetadataEncoder(cluster, version: version, lingering: lingering), for: format)
        return EncodedMetadataResponse(outline, encoder: known.encoder) { topic in
            lock.locked { known.partitions[topic.id] } ?? add(topic, to: known)
        }
    }

    private func add(_ encoder: MetadataEncoder, for format: Format) -> Parts {
        lock.locked {
            let added = parts[format] ?? Parts(encoder)
            parts[format] = added
            return added
        }
    }

    private func add(_ topic: TopicImage, to known: Parts) -> EncodedPartitions {
        let encoded = known.encoder.partitions(of: topic)
        lock.locked {
            guard storedBytes + encoded.byteCount <= maxBytes,
                known.partitions.updateValue(encoded, forKey: topic.id) == nil
            else { return }
            storedBytes += encoded.byteCount
        }
        return encoded
    }
}
