import ConsoleCore
import KafkaTLS
import KafkaText
import MartletClient
import MartletRegistry

/// The reason why a request was rejected, and a suggested remedy.
struct ConsoleError: Error {
    let status: Int
    /// One sentence that describes the problem, including the offending name and value.
    let message: String
    /// How to fix the problem, if known.
    let remedy: String?

    init(_ status: Int, _ message: String, remedy: String? = nil) {
        self.status = status
        self.message = message
        self.remedy = remedy
    }

    init(_ error: any Error) {
        switch error {
        case let error as ConsoleError: self = error
        case let error as ClientError: self.init(client: error)
        case let error as FilterError: self.init(400, error.message, remedy: error.remedy)
        case let error as RegistryError: self.init(error.status, error.message)
        default: self.init(500, error.reason)
        }
    }

    private init(client error: ClientError) {
        switch error {
        case .broker(let reason, let message): self.init(reason, message)
        case .timedOut, .disconnected:
            self.init(
                503, "the cluster is not responding: \(error)",
                remedy: "Check that the brokers are running and that the gateway can reach them.")
        case .unsupportedRequest(let key, _):
            self.init(
                501, "the cluster's brokers are too old to support \(key.name)")
        case .security:
            self.init(
                503, "\(error)", remedy: "Correct the gateway's security settings and restart it.")
        case .recordTooLarge, .invalidRecord, .invalidSetting, .invalidState, .offsetOutOfRange:
            self.init(400, "\(error)")
        default: self.init(500, "\(error)")
        }
    }

    private init(_ reason: KafkaError, _ message: String?) {
        let text = "\(message ?? reason.message) (\(reason.name))"
        switch reason {
        case .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
            .transactionalIDAuthorizationFailed, .delegationTokenAuthorizationFailed:
            self.init(
                403, "not authorized: \(text)",
                remedy: "Ask an administrator to add an ACL on the Access page.")
        case .unknownTopicOrPartition, .unknownTopicID, .groupIDNotFound, .resourceNotFound:
            self.init(404, text)
        case .nonEmptyGroup, .unknownMemberID, .groupSubscribedToTopic:
            self.init(409, text, remedy: "Stop the members of the group first.")
        case .topicAlreadyExists, .reassignmentInProgress, .noReassignmentInProgress:
            self.init(409, text)
        case .securityDisabled:
            self.init(
                501, text,
                remedy: "Set authorizer.class.name on all nodes and restart them.")
        case .unsupportedVersion: self.init(501, text)
        default: self.init(reason.isRetriable ? 503 : 400, text)
        }
    }

    var body: JSONValue {
        .object(["error": .string(message), "remedy": .stringOrNull(remedy)])
    }
}
