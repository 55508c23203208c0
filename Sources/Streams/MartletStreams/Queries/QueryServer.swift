public import ClientCore
public import KafkaSASL
public import StreamsCore

/// The HTTP endpoint on which other instances of the application query this instance's state
/// stores.
public struct QueryServer: Sendable {
    /// `application.server`: the address that the group advertises to other instances. Port 0
    /// selects a free port.
    public var address: BrokerAddress
    /// The interface to bind if it differs from `address`, such as `0.0.0.0` behind port
    /// forwarding.
    public var interface: String?
    /// The secret that callers must present; all instances share it. Without one, any client that
    /// can reach the port can read the state stores.
    public var secret: Secret?

    /// Creates an endpoint that other instances reach at this host and port.
    public init(host: String, port: UInt16, secret: Secret? = nil) {
        address = BrokerAddress(host: host, port: port)
        self.secret = secret
    }
}

/// Specifies which instances may serve a query.
public struct AnswerSource: Sendable, Equatable {
    /// The maximum staleness of a standby's result; `nil` allows only the active task.
    let staleness: Duration?

    /// The instance that processes the key's records. The result reflects everything that it has
    /// processed.
    public static let owner = AnswerSource(staleness: nil)

    /// The owner or, if it is unreachable, a standby that had all committed changes at most
    /// `staleness` ago. A local standby is tried first.
    public static func copy(behind staleness: Duration) -> AnswerSource {
        AnswerSource(staleness: staleness)
    }
}

/// The reason why a query on another instance failed. A retry may succeed, unless the store does
/// not support the query.
public enum QueryError: Error, Equatable, CustomStringConvertible {
    /// The instance that owns the key is unreachable.
    case away(BrokerAddress, reason: String)
    /// The instance that should own the key does not own it (yet), or its standby is too stale.
    case refused(BrokerAddress, reason: String)
    /// No instance with a query endpoint currently has the key's task.
    case unassigned(TaskID)
    /// This instance has not received its group's metadata yet.
    case notReady

    public var description: String {
        switch self {
        case .away(let address, let reason): "the instance at \(address) is unreachable: \(reason)"
        case .refused(let address, let reason):
            "the instance at \(address) rejected the query: \(reason)"
        case .unassigned(let task):
            "no queryable instance owns task \(task): the task is being reassigned, or its "
                + "instance has no `server` in its settings"
        case .notReady:
            "the application has not joined its group yet; start it before querying other "
                + "instances"
        }
    }
}
