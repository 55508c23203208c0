import KafkaConfig

/// The rules for topic names.
public enum TopicName {
    /// The maximum length of a name, in bytes.
    public static let maxLength = 249
    /// The metadata log's own topic, which no client can create.
    public static let clusterMetadata = "__cluster_metadata"
    /// Topics that Kafka keeps its own state in, and marks as internal.
    public static let internalTopics = [consumerOffsets, transactionState, shareGroupState]
    /// The internal topic that stores groups and committed offsets.
    public static let consumerOffsets = "__consumer_offsets"
    /// The internal topic that stores the state of transactional ids.
    public static let transactionState = "__transaction_state"
    /// The internal topic that stores the delivery state of share groups.
    public static let shareGroupState = "__share_group_state"
    /// The topic in which Apache Kafka tracks remote segments.
    package static let remoteLogMetadata = "__remote_log_metadata"
    /// The topics that a node with a remote store always uploads, because a restore needs them.
    package static let backedUp = [consumerOffsets, shareGroupState, schemas, tables]
    /// The default topic of the schema registry.
    package static let schemas = "_schemas"
    /// The topic of the built-in table catalog.
    package static let tables = TableConfigs.catalogTopic
    /// The topics that are never uploaded.
    package static let neverTiered = [transactionState, remoteLogMetadata]

    /// Returns whether the topic is reported to clients as internal.
    public static func isInternal(_ name: String) -> Bool { internalTopics.contains(name) }

    /// Returns Kafka's error message for an invalid name, or `nil` for a valid one. A valid name
    /// has 1 to 249 letters, digits, `.`, `_` or `-`, and is neither `.` nor `..`.
    public static func flaw(of name: String) -> String? {
        let reason: String? =
            switch name {
            case "": "the empty string is not allowed"
            case ".", "..": "'\(name)' is not allowed"
            default: invalidCharacterReason(of: name)
            }
        return reason.map { "Topic name is invalid: " + $0 }
    }

    private static func invalidCharacterReason(of name: String) -> String? {
        if name.utf16.count > maxLength {
            return "the length of '\(name)' is longer than the max allowed length \(maxLength)"
        }
        if name.utf8.allSatisfy(isLegal) { return nil }
        return "'\(name)' contains one or more characters other than ASCII alphanumerics, "
            + "'.', '_' and '-'"
    }

    private static func isLegal(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "_"),
            UInt8(ascii: "-"):
            true
        default: false
        }
    }

    /// Returns the name with `.` replaced by `_`, or `nil` if it contains neither. Two topics may
    /// not share this key, because their metric names would collide.
    static func collisionKey(of name: String) -> String? {
        guard name.utf8.contains(where: { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: "_") })
        else { return nil }
        return String(
            decoding: name.utf8.map { $0 == UInt8(ascii: ".") ? UInt8(ascii: "_") : $0 },
            as: UTF8.self)
    }
}
