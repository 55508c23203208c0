import KafkaProtocol
public import KafkaSecurity

/// The result of a controller operation: records to append, and the response to send once they are
/// committed.
///
/// A decision has no effect until its records are appended and replayed.
public struct Decision<Response: Sendable>: Sendable {
    /// The records to append, in order. Empty if nothing changes.
    public var records: [MetadataRecord]
    public var response: Response
    /// Whether the records must be appended as one batch, so that they become visible together.
    /// Large changes, such as a broker's registration or fencing, may be split.
    public var isAtomic: Bool

    public init(_ response: Response, records: [MetadataRecord] = [], isAtomic: Bool = true) {
        self.response = response
        self.records = records
        self.isAtomic = isAtomic
    }
}

/// A rejection: the error code and the message that a client displays with it.
public struct DecisionFailure: Error, Equatable, Sendable {
    public var error: KafkaError
    /// The error message, or `nil` if the code needs no explanation.
    public var message: String?

    public init(_ error: KafkaError, _ message: String? = nil) {
        self.error = error
        self.message = message
    }
}

/// The quota on the number of partitions that a client may create and delete.
public protocol MutationQuota: Sendable {
    /// Consumes quota for `partitions`. Returns `false` if the mutation is rejected.
    func take(_ partitions: Int) -> Bool
    /// The client's throttle time in milliseconds.
    var pauseMs: Int32 { get }
}

/// The inputs of a decision other than the image and the request.
public struct DecisionContext: Sendable {
    /// Milliseconds since the epoch.
    public var now: Int64
    /// The principal that sent the request.
    public var principal: Principal
    /// The client id of the request.
    public var clientID: String?
    /// The request version, on which some responses depend.
    public var requestVersion: Int16
    /// The authorization check for the principal.
    public var allows: AccessCheck
    /// The mutation quota, or `nil` if unlimited.
    public var mutations: (any MutationQuota)?

    public init(
        now: Int64, principal: Principal = .anonymous, clientID: String? = nil,
        requestVersion: Int16,
        allows: @escaping AccessCheck = { _, _, _, _ in true },
        mutations: (any MutationQuota)? = nil
    ) {
        self.now = now
        self.principal = principal
        self.clientID = clientID
        self.requestVersion = requestVersion
        self.allows = allows
        self.mutations = mutations
    }
}

extension DecisionContext {
    /// The context of the node's own requests, which are always authorized.
    public static let node = DecisionContext(now: 0, requestVersion: 0)

    /// Consumes the client's mutation quota.
    ///
    /// - Throws: THROTTLING_QUOTA_EXCEEDED.
    func mutate(_ partitions: Int) throws(DecisionFailure) {
        guard mutations?.take(partitions) ?? true else {
            throw .init(.throttlingQuotaExceeded, "The throttling quota has been exceeded.")
        }
    }
}
