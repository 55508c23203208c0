/// The category under which requests are counted: the API and, for Fetch, whether the sender is a
/// follower.
public struct RequestKind: Hashable, Sendable {
    /// The API's key, or `followerFetch`.
    let index: UInt8
    /// Enough for Kafka's current API keys and those of future versions.
    static let count = 128
    private static let followerFetchIndex = UInt8(count - 1)

    /// - Parameter apiKey: the key on the wire. Keys beyond the reserved range share one kind.
    public init(apiKey: Int16) {
        index = min(UInt8(clamping: apiKey), Self.followerFetchIndex - 1)
    }
    private init(index: UInt8) { self.index = index }

    /// Fetch by a follower: Kafka's `FetchFollower`.
    public static let followerFetch = RequestKind(index: followerFetchIndex)
    /// All kinds.
    public static var all: [RequestKind] { (0..<UInt8(count)).map { RequestKind(index: $0) } }

    /// The API's key on the wire.
    public var apiKey: Int16 { self == .followerFetch ? 1 : Int16(index) }
}

/// The phases of a request's time, named as in Kafka.
public enum RequestPhase: Int, CaseIterable, Sendable {
    /// From the arrival of its bytes until its handler began.
    case requestQueue
    /// The time that the event loop spent processing the request.
    case local
    /// Waiting: for the disk, followers, more data, other nodes.
    case remote
    /// The throttle time that a client quota imposed on the request.
    case throttle
    /// From the response being ready until the responses to earlier requests were sent.
    case responseQueue
    /// Until the socket accepted the response, or would accept no more.
    case responseSend
    /// The time from the arrival of the request's bytes until the attempt to write its response
    /// ended.
    case total

    /// The name of the measurement in Kafka's `RequestMetrics`.
    public var measurement: String {
        switch self {
        case .requestQueue: "RequestQueueTimeMs"
        case .local: "LocalTimeMs"
        case .remote: "RemoteTimeMs"
        case .throttle: "ThrottleTimeMs"
        case .responseQueue: "ResponseQueueTimeMs"
        case .responseSend: "ResponseSendTimeMs"
        case .total: "TotalTimeMs"
        }
    }
}

/// The timestamps of a request's phases, in nanoseconds of the monotonic clock.
public struct RequestTimes: Sendable {
    /// The kind under which the request is counted.
    public internal(set) var kind: RequestKind
    /// The API's version.
    public let version: Int16
    /// The number of requests that these times represent; 0 if the request is not timed.
    let weight: UInt8
    /// When the request's bytes arrived.
    let arrived: Int64
    /// When its handler started.
    let begun: Int64
    /// When its handler finished and the request was delayed; 0 if it was not delayed.
    public var parked: Int64 = 0
    /// When its response was ready.
    var answered: Int64 = 0
    /// When the responses to earlier requests had been sent.
    var left: Int64 = 0
    /// When its response was handed to the socket; 0 until the next clock reading.
    var handled: Int64 = 0

    /// Whether the request is timed, which requires clock readings.
    public var isTimed: Bool { weight > 0 }
}
