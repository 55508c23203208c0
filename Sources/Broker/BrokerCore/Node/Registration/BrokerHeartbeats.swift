import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import MetadataQuorum

/// Sends this broker's heartbeats, one at a time, and reports their outcomes to the quorum.
/// `BrokerLifecycle` decides when one is due.
final class BrokerHeartbeats {
    /// The outcome of a heartbeat.
    enum Outcome {
        case accepted(shouldShutDown: Bool)
        case rejected(KafkaError)
        /// No response arrived.
        case failed
    }

    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    private let channel: ControllerChannel
    private let directoryReports: DirectoryReports
    /// `broker.heartbeat.interval.ms`
    let intervalMs: Int64
    /// The destination of the heartbeat in flight, if any.
    private var target: ControllerLocation?
    /// The number of the latest heartbeat. The outcomes of earlier ones are ignored.
    private var sequence = 0
    /// Whether the next heartbeat must follow the one in flight immediately.
    private(set) var isNextUrgent = false
    /// When the last successful response arrived, in monotonic ms.
    private(set) var lastContactMs = Int64.min
    /// From when the controller may have fenced this broker, in monotonic ms; `.max` until it is
    /// first unfenced.
    private(set) var sessionEndMs = Int64.max {
        didSet { context.balancerBoard.sessionEndMs = sessionEndMs }
    }

    init(
        _ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica,
        channel: ControllerChannel, directoryReports: DirectoryReports
    ) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        self.channel = channel
        self.directoryReports = directoryReports
        intervalMs = metadata.controller.brokerConfigs.number(.brokerHeartbeatIntervalMs)
    }

    var isInFlight: Bool { target != nil }
    /// Whether the controller has yet to acknowledge a failed or cordoned log directory.
    var hasDirectoryChanges: Bool { directoryReports.isPending }

    /// Returns a failed directory that has been unreported for `log.dir.failure.timeout.ms`.
    func overdueDirectory(now: Int64) -> String? {
        guard let loss = directoryReports.unreportedLoss,
            let timeoutMs = context.options.staticConfigs.numberIfSet(.logDirFailureTimeoutMs)
        else { return nil }
        return now - loss.atMs >= timeoutMs ? loss.path : nil
    }

    /// Requests another heartbeat as soon as the one in flight has been accepted.
    func markNextUrgent() { isNextUrgent = true }

    /// Stops waiting for a controller that has been replaced, because it may be hung.
    func abandonIfControllerChanged() {
        guard isInFlight, channel.knowsController, channel.location != target else { return }
        sequence += 1
        target = nil
    }

    /// Sends a heartbeat. Unless it is abandoned, `then` receives the outcome and its time in
    /// monotonic ms.
    func send(
        epoch: Int64, wantFence: Bool, wantShutDown: Bool, then: @escaping (Outcome, Int64) -> Void
    ) {
        // Stay fenced until the controller has received this broker's failed and cordoned log
        // directories, because unfencing may make the broker a leader.
        let isFirstReport = hasDirectoryChanges && metadata.ownRegistration?.isFenced ?? true
        var request = BrokerHeartbeatRequest()
        request.brokerID = context.nodeID
        request.brokerEpoch = epoch
        request.currentMetadataOffset = metadata.lastOffset.rawValue
        request.wantFence = wantFence || isFirstReport
        request.wantShutDown = wantShutDown
        let reported = directoryReports.add(to: &request)
        isNextUrgent = isFirstReport
        send(request, reported: reported, then: then)
    }

    private func send(
        _ request: BrokerHeartbeatRequest, reported: Int, then: @escaping (Outcome, Int64) -> Void
    ) {
        sequence += 1
        let number = sequence
        let location = channel.location
        target = location
        quorum.brokerCount = metadata.image.brokers.count
        quorum.heartbeatSent(now: context.clock())
        channel.send(request, lane: .heartbeat) { [unowned self] result in
            guard number == sequence else { return }
            target = nil
            let now = context.clock().monotonicMs
            switch result {
            case .success(let response) where response.errorCode == 0:
                directoryReports.acknowledge(reported)
                recordContact(with: location, now)
                if !response.isFenced {
                    sessionEndMs = now + metadata.controller.settings.brokerSessionTimeoutMs
                } else if sessionEndMs != .max {
                    sessionEndMs = min(sessionEndMs, now)
                }
                return then(.accepted(shouldShutDown: response.shouldShutDown), now)
            case .success(let response): then(.rejected(KafkaError(code: response.errorCode)), now)
            case .failure: then(.failed, now)
            }
            quorum.heartbeatFailed(now: context.clock())
        }
    }

    private func recordContact(with location: ControllerLocation, _ now: Int64) {
        lastContactMs = now
        guard case .at(let leader, _) = location else { return }
        let isSupported = metadata.image.supportsLongPolls(controller: leader.rawValue)
        quorum.heartbeatAccepted(
            by: leader, intervalMs: isSupported ? intervalMs : nil, now: context.clock())
    }
}
