import KafkaProtocol
import KafkaWire

/// Encodes and decodes the classic consumer protocol's embedded messages, each of which is prefixed
/// with its version.
package enum ClassicProtocolCoding {
    /// Decodes a subscription, or returns `nil` if it is malformed.
    ///
    /// Newer versions are read as the newest known one, because they only add fields.
    package static func subscription(_ bytes: [UInt8]) -> ConsumerProtocolSubscription? {
        read(bytes)
    }

    /// Decodes an assignment, or returns `nil` if it is malformed.
    package static func assignment(_ bytes: [UInt8]) -> ConsumerProtocolAssignment? {
        bytes.isEmpty ? ConsumerProtocolAssignment() : read(bytes)
    }

    /// Encodes an assignment in the version of the member's subscription.
    package static func written(
        _ assignment: ConsumerProtocolAssignment, for subscription: [UInt8]
    ) -> [UInt8] {
        let version = version(of: subscription, ConsumerProtocolAssignment.self) ?? 0
        var writer = WireWriter()
        writer.write(version)
        do throws(WireError) {
            try assignment.encode(to: &writer, version: version)
        } catch {
            preconditionFailure("cannot encode a classic protocol assignment: \(error)")
        }
        return writer.toArray()
    }

    private static func read<Message: KafkaMessage>(_ bytes: [UInt8]) -> Message? {
        guard let version = version(of: bytes, Message.self) else { return nil }
        do throws(WireError) {
            // Safe because `UInt8` has no padding.
            var reader = unsafe WireReader(bytes.span.bytes)
            _ = try reader.readInt16()
            return try Message(from: &reader, version: version)
        } catch {
            return nil
        }
    }

    private static func version<Message: KafkaMessage>(
        of bytes: [UInt8], _: Message.Type
    ) -> Int16? {
        guard bytes.count >= 2 else { return nil }
        let version = Int16(bytes[0]) << 8 | Int16(bytes[1])
        guard version >= Message.validVersions.lowerBound else { return nil }
        return min(version, Message.validVersions.upperBound)
    }
}

extension PartitionsByTopic {
    /// Creates the map from topic names, omitting topics that do not exist.
    init(
        _ topics: [(name: String, partitions: [Int32])], _ metadata: any GroupMetadataSource
    ) {
        self = [:]
        for topic in topics where !topic.partitions.isEmpty {
            guard let id = metadata.topicID(of: topic.name) else { continue }
            self[id, default: []] += topic.partitions
        }
        self = mapValues { Set($0).sorted() }
    }

    /// Returns the assignment in the classic protocol's form, omitting deleted topics.
    func classicAssignment(_ metadata: any GroupMetadataSource) -> ConsumerProtocolAssignment {
        ConsumerProtocolAssignment(
            assignedPartitions: sorted { $0.key < $1.key }.compactMap { id, partitions in
                metadata.topicName(of: id).map {
                    .init(topic: $0, partitions: partitions.sorted())
                }
            })
    }
}
