import KafkaProtocol
import KafkaWire

/// The cluster as seen by the clients of one listener.
///
/// A view is created per request, and visits only the brokers and partitions that the response
/// needs.
public struct ClusterView: Sendable {
    public let image: MetadataImage
    /// The listener that received the request. Responses use the endpoints of the same name.
    public let listener: String
    public let clusterID: String
    private let preferredController: Int32?

    /// Creates the view of `image` for clients of `listener`.
    ///
    /// - Parameter controllerID: The controller id to report if that broker is available. Otherwise
    ///   the lowest available id is reported, since every broker forwards requests to the
    ///   controller.
    public init(
        image: MetadataImage, listener: String, clusterID: String, controllerID: Int32? = nil
    ) {
        self.image = image
        self.listener = listener
        self.clusterID = clusterID
        preferredController = controllerID
    }

    /// The broker to send administrative requests to; -1 when there is none.
    public var controllerID: Int32 {
        if let id = preferredController, endpoint(of: id) != nil { return id }
        return image.brokers.values.first { BrokerStatus($0, listener: listener).isAvailable }?.id
            ?? -1
    }

    /// Returns the endpoint of a broker, or `nil` if it is unknown, is fenced or lacks the
    /// listener.
    public func endpoint(of id: Int32) -> Endpoint? {
        guard let broker = image.brokers[id], !broker.isFenced else { return nil }
        return broker.endpoint(of: listener)
    }

    /// Returns the status of a broker, or `nil` if it is not registered.
    func status(of id: Int32) -> BrokerStatus? {
        image.brokers[id].map { BrokerStatus($0, listener: listener) }
    }
}

/// The state of a broker that determines how responses describe its replicas.
struct BrokerStatus: Sendable {
    private let logDirs: [KafkaUUID]
    let id: Int32
    /// Whether the broker has the listener that received the request, fenced or not.
    let hasListener: Bool
    /// Whether clients can connect to the broker: it has the listener and is not fenced.
    let isAvailable: Bool

    init(_ broker: BrokerRegistration, listener: String) {
        logDirs = broker.logDirs
        id = broker.id
        hasListener = broker.endpoints.contains { $0.listener == listener }
        isAvailable = hasListener && !broker.isFenced
    }

    /// Returns whether the broker is available and its replica in `directory` has not failed.
    func servesReplica(in directory: KafkaUUID) -> Bool {
        isAvailable && DirectoryID.isOnline(directory, among: logDirs)
    }
}
