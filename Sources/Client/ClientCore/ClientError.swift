public import KafkaProtocol

/// The error of a client operation.
///
/// The client retries retriable errors itself, within its timeouts, so a thrown error is final for
/// that operation. `isRetriable` indicates that the same call may succeed later, and `isFatal` that
/// this client instance is no longer usable.
public enum ClientError: Error, Equatable, Sendable {
    /// A broker responded with an error code.
    case broker(KafkaError, message: String?)
    /// The broker is unreachable, or the connection closed before the response. The string has the
    /// details.
    case disconnected(String)
    /// The operation named in the string timed out.
    case timedOut(String)
    /// The broker supports no version of this request that the client supports.
    case unsupportedRequest(APIKey, broker: String)
    /// A response is invalid. The string names the request and the reason.
    case malformedResponse(String)
    /// A setting is missing, out of range or contradicts another.
    case invalidSetting(key: String, value: String, reason: String)
    /// A record is larger than the settings allow.
    case recordTooLarge(bytes: Int, limit: Int)
    /// A record is invalid, for the reason in the string.
    case invalidRecord(String)
    /// The records of a batch could not be compressed or read.
    case corruptRecords(String)
    /// The record's transaction was aborted before it was sent.
    case transactionAborted
    /// The client was closed before the operation completed.
    case closed
    /// Another producer with the same transactional id has taken over (KIP-98), or another member
    /// with the same `group.instance.id` (KIP-345).
    case fenced(String)
    /// The call is not valid in the client's current state.
    case invalidState(String)
    /// An offset is out of range and `auto.offset.reset` is `none`, or there is no offset at all.
    case offsetOutOfRange(String)
    /// A connection cannot be established or used with the configured security.
    case security(SecurityFailure)
    /// The log was truncated below the consumer's position by an unclean leader election, so
    /// records were lost (KIP-320).
    case logTruncated(String)

    /// The error of a call whose task was cancelled, and whose result did not arrive within
    /// `NetworkSettings.cancellationGrace`. The operation may still take effect.
    public static let cancelled = ClientError.invalidState(
        "the task was cancelled before the result arrived; the operation may still take effect")

    /// Whether the same call may succeed later.
    public var isRetriable: Bool {
        switch self {
        case .broker(let error, _): error.isRetriable
        case .disconnected, .timedOut: true
        default: false
        }
    }

    /// Whether the client is no longer usable.
    public var isFatal: Bool {
        switch self {
        case .fenced, .closed: true
        case .broker(let error, _):
            switch error {
            case .transactionalIDAuthorizationFailed, .unsupportedVersion, .producerFenced,
                .fencedInstanceID, .inconsistentGroupProtocol, .invalidSessionTimeout,
                .groupMaxSizeReached, .unsupportedAssignor, .invalidRegularExpression:
                true
            default: false
            }
        default: false
        }
    }

    /// Whether offsets were rejected because the group has rebalanced. No record is lost: the
    /// partitions' next owners start at the last committed offsets.
    public var isRebalance: Bool {
        switch kafkaError {
        case .illegalGeneration, .unknownMemberID, .rebalanceInProgress, .staleMemberEpoch,
            .fencedMemberEpoch:
            true
        default: false
        }
    }

    /// Whether an ACL denies a topic or a group, which an operator can correct at any time.
    var isReadDenial: Bool {
        kafkaError == .topicAuthorizationFailed || kafkaError == .groupAuthorizationFailed
    }

    /// Whether a topic or partition does not exist.
    package var isMissingTopic: Bool {
        kafkaError == .unknownTopicOrPartition || kafkaError == .unknownTopicID
    }

    /// The error code, if the error came from a broker.
    public var kafkaError: KafkaError? {
        if case .broker(let error, _) = self { error } else { nil }
    }

    /// The error for offsets of a deleted topic. A loop can continue as after a rebalance.
    static let deletedTopic = ClientError.broker(
        .illegalGeneration, message: "the offsets belong to a topic that has been deleted")

    /// Returns the error for a topic whose metadata has the error code `error`.
    static func metadataError(_ error: KafkaError, topic: String) -> ClientError {
        guard error == .topicAuthorizationFailed else { return .broker(error, message: topic) }
        return .broker(error, message: "Not authorized to access topics: [\(topic)]")
    }

    /// Throws unless `code` is 0.
    static func check(_ code: Int16, _ message: String? = nil) throws(ClientError) {
        if code != 0 { throw .broker(KafkaError(code: code), message: message) }
    }
}

extension ClientError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .broker(let error, let message): "\(error.name): \(message ?? error.message)"
        case .disconnected(let reason): "disconnected: \(reason)"
        case .timedOut(let what): "timed out: \(what)"
        case .unsupportedRequest(let key, let broker):
            "\(broker) does not support any version of \(key.name) that this client supports"
                + (key == .metadata
                    ? "; this may be a controller listener, so use the address of a broker listener"
                    : "")
        case .malformedResponse(let reason): "malformed response: \(reason)"
        case .invalidSetting(let key, let value, let reason): "\(key)=\(value): \(reason)"
        case .recordTooLarge(let bytes, let limit):
            "a record of \(bytes) bytes exceeds the limit of \(limit) bytes"
        case .invalidRecord(let reason): "invalid record: \(reason)"
        case .corruptRecords(let reason): "corrupt records: \(reason)"
        case .transactionAborted: "the transaction was aborted"
        case .closed: "the client is closed"
        case .fenced(let reason): "fenced: \(reason)"
        case .invalidState(let reason): "invalid state: \(reason)"
        case .offsetOutOfRange(let reason): "offset out of range: \(reason)"
        case .security(let failure): "\(failure)"
        case .logTruncated(let reason): "log truncated: \(reason)"
        }
    }
}
