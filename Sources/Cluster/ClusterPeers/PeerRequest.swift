import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// Where another node listens.
public struct PeerEndpoint: Hashable, Sendable, CustomStringConvertible {
    public var host: String
    public var port: UInt16
    /// Whether this is a controller listener rather than the inter-broker listener. Each has its
    /// own protocol.
    public var isController: Bool
    /// The settings for a broker of a link's source; `nil` for a node of this cluster.
    public var link: LinkConnection?
    public init(host: String, port: UInt16, isController: Bool = false) {
        self.host = host
        self.port = port
        self.isController = isController
    }
    public var description: String { HostPort(host: host, port: Int(port)).description }
}

/// A class of requests to another node, which are sent in order. Each class (lane) has its own
/// connection, so that a long poll blocks nothing else.
public enum PeerLane: Hashable, Sendable {
    /// Short requests: votes, broker requests to the controller, and Envelope.
    case control
    /// A broker's registration and heartbeats, which must not wait behind its other requests.
    case heartbeat
    /// Transaction markers, whose responses wait for replication.
    case markers
    /// Requests to share coordinators, whose responses wait for replication.
    case shareState
    /// Produce requests with dead letters, whose responses wait for replication.
    case deadLetters
    /// Fetch of the metadata log, a long poll, and FetchSnapshot.
    case quorumFetch
    /// Checks of another broker's state. Each opens a new connection, without a backoff.
    case probe
    /// Fetches of the records that a damaged replica lacks.
    case repair
    /// The steps of a comparison of replicas, which wait for digests.
    case comparison
    /// The steps of a recovery point, one of which waits for transaction markers.
    case recoveryPoint
    /// Queries for the offsets of tables, whose responses wait for replication.
    case tableOffsets
    /// Requests for the reports of the balancer, whose responses wait for disks.
    case balancer
    /// Fetches of the replica fetcher with this number.
    case replica(Int32)
}

/// A request to another node. It always gets exactly one `PeerOutcome`.
public struct PeerRequest: Sendable {
    /// Chosen by the sender, unique among its requests.
    public var id: UInt64
    public var to: PeerEndpoint
    /// The node expected at the endpoint; negative if any node will do.
    public var node: BrokerID
    public var lane: PeerLane
    public var message: any KafkaMessage
    public var apiKey: APIKey
    /// The versions that the sender supports. The highest one that the other node also supports is
    /// used.
    public var versions: ClosedRange<Int16>
    /// The timeout from submission to response, including the time to connect.
    public var timeoutMs: Int64

    /// - Parameter versions: defaults to all valid versions of the API.
    public init<Request: KafkaRequest>(
        id: UInt64, to: PeerEndpoint, node: BrokerID, lane: PeerLane, message: Request,
        versions: ClosedRange<Int16>? = nil, timeoutMs: Int64
    ) {
        self.id = id
        self.to = to
        self.node = node
        self.lane = lane
        self.message = message
        self.apiKey = Request.apiKey
        self.versions = versions ?? Request.apiKey.validVersions
        self.timeoutMs = timeoutMs
    }
}

/// The reason why a request got no response.
public enum PeerFailure: Error, Equatable, Sendable, CustomStringConvertible {
    /// The host is reachable, but no process listens on the port.
    case refused(String)
    /// No connection could be made: the request was not sent.
    case unreachable(String)
    /// The connection closed before the response arrived; it is unknown whether the request was
    /// executed.
    case closed(String)
    case timedOut
    /// The other node does not support the API, or any version of it that the sender supports.
    case unsupportedVersion
    /// The request cannot be encoded in the negotiated version, or the response cannot be decoded.
    case malformed(String)

    /// Whether an established connection was closed, because a response exceeded the size limit.
    package var isOversized: Bool {
        guard case .closed(let reason) = self else { return false }
        return reason.contains(PeerResponseReader.sizeFault)
    }

    public var description: String {
        switch self {
        case .refused(let reason), .unreachable(let reason): "node is unreachable: \(reason)"
        case .closed(let reason): "connection lost: \(reason)"
        case .timedOut: "the request timed out"
        case .unsupportedVersion: "the other node supports no compatible version of the request"
        case .malformed(let reason): "malformed message: \(reason)"
        }
    }
}

/// The outcome of a request to another node.
public enum PeerOutcome: Sendable {
    /// The response body in the request's version, without its header.
    case answered(version: Int16, body: [UInt8])
    case failed(PeerFailure)

    /// Decodes the response as the given message type.
    public func decoded<Response: KafkaResponse>(
        _: Response.Type
    ) -> Result<Response, PeerFailure> {
        switch self {
        case .failed(let failure): return .failure(failure)
        case .answered(let version, let body):
            do throws(WireError) {
                return .success(try Response(decoding: body, version: version))
            } catch {
                return .failure(
                    .malformed("cannot decode the \(Response.apiKey.name) response: \(error)"))
            }
        }
    }
}
