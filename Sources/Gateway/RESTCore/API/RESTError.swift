public import ClientCore
import KafkaProtocol
public import KafkaText

/// An error response, with the codes that REST Proxy clients expect.
public struct RESTError: Error, Sendable, Equatable {
    /// The HTTP status.
    public var status: Int
    /// `error_code` in the body: the status, or one of its documented refinements.
    public var code: Int
    /// A description of the problem and how to fix it.
    public var message: String

    public init(_ status: Int, _ code: Int, _ message: String) {
        self.status = status
        self.code = code
        self.message = message
    }

    /// An error whose code is the status.
    public init(_ status: Int, _ message: String) { self.init(status, status, message) }

    /// The response body.
    public var body: JSONValue {
        .object(["error_code": .integer(code), "message": .string(message)])
    }
}

extension RESTError {
    /// The 404 error for a path that matches no route.
    public static let routeNotFound = RESTError(
        404, "HTTP 404 Not Found: GET /openapi.json lists all routes")

    /// Returns the error for an unknown topic: HTTP 404, error code 40401.
    public static func topicNotFound(_ name: String) -> RESTError {
        RESTError(404, 40401, "Topic \(name) not found. GET /topics lists all topics")
    }

    /// Returns the error for an unknown partition: HTTP 404, error code 40402.
    public static func partitionNotFound(_ number: Int32, of topic: String) -> RESTError {
        RESTError(
            404, 40402,
            "Partition \(number) not found. GET /topics/\(topic)/partitions lists the topic's "
                + "partitions"
        )
    }

    /// Returns the error for an unknown consumer instance: HTTP 404, error code 40403.
    public static func consumerNotFound(_ instance: String, in group: String) -> RESTError {
        RESTError(
            404, 40403,
            "Consumer instance \(instance) not found in group \(group): it was deleted or has "
                + "expired. Create one with POST /consumers/\(group)")
    }

    /// Returns the error for a consumer instance name that is in use: HTTP 409, error code 40902.
    public static func consumerExists(_ instance: String, in group: String) -> RESTError {
        RESTError(
            409, 40902,
            "Consumer instance \(instance) already exists in group \(group): choose another name, "
                + "or delete it first")
    }

    /// Returns the error for an `Accept` header that does not match the consumer instance's format:
    /// HTTP 406, error code 40601.
    public static func wrongFormat(_ requested: EmbeddedFormat, of own: EmbeddedFormat) -> RESTError
    {
        RESTError(
            406, 40601,
            "The consumer instance was created with the format \(own.rawValue), not "
                + "\(requested.rawValue): send Accept: \(own.contentType)")
    }

    /// Returns the error for a key or value that does not fit its format: HTTP 422, error code
    /// 42203.
    public static func invalidData(_ path: String, _ reason: String) -> RESTError {
        RESTError(422, 42203, "\(path): \(reason)")
    }
}

// MARK: Kafka errors

extension RESTError {
    /// Converts a Kafka client error to its REST equivalent.
    public init(_ error: ClientError) {
        switch error {
        case .broker(let code, let message):
            self.init(code, "\(message ?? code.message) (\(code.name))")
        case .security(.noCredentials(let reason)):
            self.init(401, 40101, "Authentication failed: \(reason)")
        case .timedOut, .disconnected: self.init(500, 50003, "\(error). Try again later")
        case .recordTooLarge: self.init(413, 413, "\(error)")
        case .invalidRecord: self.init(422, 42206, "\(error)")
        case .invalidSetting, .invalidState: self.init(409, 40903, "Illegal state: \(error)")
        case .unsupportedRequest: self.init(400, 40002, "\(error)")
        default: self.init(500, 50002, "Kafka error: \(error)")
        }
    }

    private init(_ error: KafkaError, _ message: String) {
        switch error {
        case .saslAuthenticationFailed, .illegalSaslState, .unsupportedSaslMechanism:
            self.init(401, 40101, "Authentication failed: \(message)")
        case .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
            .transactionalIDAuthorizationFailed, .delegationTokenAuthorizationFailed:
            self.init(403, 40301, message)
        case .unknownTopicOrPartition, .unknownTopicID: self.init(404, 40403, message)
        case .groupIDNotFound: self.init(404, 40405, message)
        case .brokerNotAvailable: self.init(503, 50302, message)
        case .messageTooLarge, .recordListTooLarge: self.init(413, 413, message)
        case let error where error.isRetriable: self.init(500, 50003, "\(message). Try again later")
        case let error where Self.badRequestErrors.contains(error):
            self.init(400, 40002, message)
        default: self.init(500, 50002, "Kafka error: \(message)")
        }
    }

    private static let badRequestErrors: Set<KafkaError> = [
        .invalidTopicException, .topicAlreadyExists, .invalidPartitions,
        .invalidReplicationFactor, .invalidReplicaAssignment, .invalidConfig, .invalidRequest,
        .unsupportedVersion, .policyViolation, .securityDisabled, .topicDeletionDisabled,
        .invalidTimestamp, .invalidRecord, .offsetOutOfRange, .nonEmptyGroup, .invalidGroupID,
        .invalidPrincipalType, .resourceNotFound, .offsetMetadataTooLarge,
        .unsupportedForMessageFormat,
        .groupSubscribedToTopic, .unknownMemberID, .illegalGeneration, .invalidRequiredAcks,
        .inconsistentGroupProtocol, .groupMaxSizeReached, .invalidSessionTimeout,
    ]
}
