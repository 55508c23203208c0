import ClusterController
import KafkaProtocol
import KafkaWire

/// The registration of this process as a controller (KIP-919).
final class ControllerLifecycle {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let channel: ControllerChannel
    let incarnationID: KafkaUUID
    /// Whether a request to the active controller is in flight.
    private var isInFlight = false
    /// The earliest time of the next request, in monotonic ms. The registration is not considered
    /// missing before then.
    private var nextAttempt = Int64.min
    /// Whether the last ControllerRegistration request failed and must be retried.
    private var isRetrying = false

    init(_ context: NodeContext, metadata: CommittedMetadata, channel: ControllerChannel) {
        self.context = context
        self.metadata = metadata
        self.channel = channel
        incarnationID = context.randomUUID()
    }

    /// When to retry a failed request, in monotonic ms; `.max` if no retry is pending.
    var nextAction: Int64 { isRetrying && !isInFlight ? nextAttempt : .max }

    /// Ends the backoff, so that a new controller is contacted immediately.
    func controllerChanged(now: Int64) { nextAttempt = min(nextAttempt, now) }

    /// Registers this process as a controller if the metadata lacks its registration. Returns
    /// whether a request was sent.
    func step(now: Int64) -> Bool {
        guard context.options.isController, !isInFlight, now >= nextAttempt,
            channel.knowsController, metadata.image.metadataVersion.supportsControllerRegistration,
            metadata.image.controllers[context.nodeID]?.incarnationID
                != incarnationID
        else { return false }
        isInFlight = true
        var request = ControllerRegistrationRequest()
        request.controllerID = context.nodeID
        request.incarnationID = incarnationID
        let options = context.options
        request.listeners = ([options.controllerListener] + options.otherControllerListeners).map {
            .init(
                name: $0.name, host: $0.host, port: $0.port, securityProtocol: $0.securityProtocol)
        }
        request.features = metadata.registeredFeatures.map {
            .init(name: $0.name, minSupportedVersion: $0.min, maxSupportedVersion: $0.max)
        }
        channel.send(request, checking: \.errorCode) { [unowned self] response in
            isInFlight = false
            // Back off even after a success, to give the registration time to appear in the local
            // metadata.
            nextAttempt = context.clock().monotonicMs + BrokerLifecycle.retryMs
            isRetrying = response == nil
        }
        return true
    }
}
