import KafkaText
import KafkaWire

/// The name of a partition's directory: `topic-0`, or `topic-0.<32 hex digits>-delete` and the
/// like.
public struct PartitionDirectoryName: Hashable, Sendable {
    /// The purpose of a partition directory.
    public enum Role: String, Sendable, CaseIterable {
        case current = ""
        /// To be removed once `file.delete.delay.ms` has passed.
        case delete = "-delete"
        /// A replica that is being copied from another log directory (KIP-113).
        case future = "-future"
        /// A replica that was set aside because the metadata does not list it.
        case stray = "-stray"
    }

    /// The maximum length of a generated file name, in bytes.
    public static let byteLimit = 255

    /// The partition. A long topic name may be truncated for a deleted or stray directory.
    public let topicPartition: TopicPartition
    public let role: Role
    public let name: String

    /// The directory of the partition's current replica.
    public init(_ topicPartition: TopicPartition) {
        self.init(topicPartition, role: .current, name: topicPartition.description)
    }

    /// Creates a name to rename the partition's directory to, made unique by `uniqueID`.
    ///
    /// For `delete` and `stray`, the topic is truncated if the name would exceed `byteLimit`.
    public init(_ topicPartition: TopicPartition, role: Role, uniqueID: KafkaUUID) {
        guard role != .current else {
            self.init(topicPartition)
            return
        }
        let digits = Hex.encode(uniqueID.bytes)
        let suffix = "-\(topicPartition.partition).\(digits)\(role.rawValue)"
        var topic = topicPartition.topic
        if role != .future {
            // Topic names are ASCII, so that bytes are characters.
            topic = String(topic.prefix(max(1, Self.byteLimit - suffix.utf8.count)))
        }
        self.init(
            TopicPartition(topic: topic, partition: topicPartition.partition), role: role,
            name: topic + suffix)
    }

    /// Parses a file name; `nil` when it does not have the form of a partition's directory.
    public init?(parsing name: String) {
        let role = Role.allCases.first { $0 != .current && name.hasSuffix($0.rawValue) } ?? .current
        var stem = Substring(name)
        if role != .current {
            stem = stem.dropLast(role.rawValue.count)
            guard let dot = stem.lastIndex(of: "."), stem.index(after: dot) < stem.endIndex else {
                return nil
            }
            stem = stem[..<dot]
        }
        guard let dash = stem.lastIndex(of: "-"), dash > stem.startIndex,
            let partition = Int32(stem[stem.index(after: dash)...]), partition >= 0,
            !stem.contains(where: \.isWhitespace)
        else { return nil }
        self.init(
            TopicPartition(topic: String(stem[..<dash]), partition: partition), role: role,
            name: name)
    }

    private init(_ topicPartition: TopicPartition, role: Role, name: String) {
        self.topicPartition = topicPartition
        self.role = role
        self.name = name
    }
}
