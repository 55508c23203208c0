import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import LogStorage

/// This broker's registration state with the controller.
///
/// `unregistered` → (BrokerRegistration succeeds) `registered` → (the local metadata contains the
/// registration, and I/O threads have opened the partitions) `serving` → (`leave`) `leaving` → (the
/// controller approves the shutdown) `gone`. Heartbeats maintain the session from `registered` on
/// and request unfencing from `serving` on. A broker whose id another process has taken registers
/// again.
struct BrokerLifecycle {
    enum Stage { case unregistered, registered, serving, leaving, gone }

    var stage = Stage.unregistered
    /// The broker epoch of the registration; -1 before registering.
    var epoch: Int64 = -1
    let incarnationID: KafkaUUID
    /// The contents of the log directories, kept until they are opened.
    var plans: [LogDirectoryPlan]
    /// The broker epoch in the clean shutdown markers of the previous process; `nil` if they do not
    /// prove a clean shutdown.
    private let provenEpoch: Int64?
    /// The previous broker epoch to send in BrokerRegistration, as proof that no data was lost
    /// since: this process's epoch if it has registered, else that of the last clean shutdown, else
    /// -1.
    var previousEpoch: Int64 { epoch >= 0 ? epoch : provenEpoch ?? -1 }
    /// Whether the broker has started accepting clients.
    var hasServed = false
    /// Whether a request to the active controller is in flight.
    var isAsking = false
    /// When to send the next registration request or heartbeat, in monotonic ms.
    var nextAttempt: Int64
    /// The deadline for registration, after which the node fails.
    var registrationDeadline: Int64
    let registrationTimeoutMs: Int64
    let heartbeatMs: Int64
    /// The error of the last heartbeat, kept so that it is reported only once.
    var refusal = KafkaError.none

    /// The backoff after a failed request.
    static let retryMs: Int64 = 100
    /// The heartbeat interval during controlled shutdown.
    static let leavingMs: Int64 = 50

    init(
        incarnationID: KafkaUUID, plans: [LogDirectoryPlan], configuredDirectories: Int,
        _ controller: Controller, now: Int64
    ) {
        let configs = controller.brokerConfigs
        self.incarnationID = incarnationID
        self.plans = plans
        provenEpoch = LogDirectoryScan.provenBrokerEpoch(
            plans, configuredDirectories: configuredDirectories)
        nextAttempt = now
        registrationTimeoutMs = configs.number("initial.broker.registration.timeout.ms")
        registrationDeadline = now + registrationTimeoutMs
        heartbeatMs = configs.number("broker.heartbeat.interval.ms")
    }

    /// When the last successful heartbeat response arrived, in monotonic ms.
    var heardMs = Int64.min
    /// When the next registration request or heartbeat is due, in monotonic ms; `.max` while one is
    /// in flight or after shutdown.
    var nextAction: Int64 { isAsking || stage == .gone ? .max : nextAttempt }

    mutating func retry(after ms: Int64 = retryMs, now: Int64) {
        nextAttempt = now + ms
    }
}

extension NodeController {
    /// Runs the next step of this broker's lifecycle, if one is due.
    func stepLifecycle(now: Int64) -> Bool {
        guard options.isBroker, !lifecycle.isAsking else { return false }
        switch lifecycle.stage {
        case .gone: return false
        case .registered where stepOpening(now: now): return true
        case .unregistered, .registered, .serving, .leaving: break
        }
        guard now >= lifecycle.nextAttempt else { return false }
        guard knowsController else {
            lifecycle.retry(now: now)
            return false
        }
        lifecycle.isAsking = true
        if lifecycle.stage == .unregistered { register() } else { sendHeartbeat() }
        return true
    }

    /// Opens the partitions once the metadata has caught up, and starts serving once they are open.
    private func stepOpening(now: Int64) -> Bool {
        guard ownRegistration?.epoch == lifecycle.epoch else { return false }
        if !holdsPartitions {
            // The metadata checked at startup may have been behind the cluster's.
            if let reason = missingStoreFailure() {
                end(reason)
                return true
            }
            let plans = lifecycle.plans
            lifecycle.plans = []
            openPartitions(plans)
            return true
        }
        guard hasOpenedPartitions, logOperations.isEmpty else { return false }
        lifecycle.stage = .serving
        if !lifecycle.hasServed { effects.serves = true }
        lifecycle.hasServed = true
        lifecycle.nextAttempt = now
        return true
    }

    // MARK: Registration

    /// Registers this process as a broker, fenced; its epoch is the registration's offset.
    private func register() {
        var request = BrokerRegistrationRequest()
        request.brokerID = options.nodeID.rawValue
        request.clusterID = controller.settings.clusterID
        request.incarnationID = lifecycle.incarnationID
        request.listeners = options.listeners.map {
            .init(
                name: $0.name, host: $0.host, port: $0.port, securityProtocol: $0.securityProtocol)
        }
        request.features = registeredFeatures.map {
            .init(name: $0.name, minSupportedVersion: $0.min, maxSupportedVersion: $0.max)
        }
        request.rack = options.rack
        request.logDirs = directories.online.compactMap(\.id).sorted()
        request.previousBrokerEpoch = lifecycle.previousEpoch
        sendRequest(request) { [unowned self] result in
            lifecycle.isAsking = false
            let now = clock().monotonicMs
            switch result {
            case .success(let response) where response.errorCode == 0:
                lifecycle.epoch = response.brokerEpoch
                lifecycle.stage = .registered
                lifecycle.nextAttempt = now
            case .success(let response):
                registrationFailed(KafkaError(code: response.errorCode), now)
            case .failure(let error): registrationFailed(error, now)
            }
        }
    }

    private func registrationFailed(_ error: KafkaError, _ now: Int64) {
        let isFinal: Bool =
            switch error {
            case .inconsistentClusterID, .invalidRegistration, .unsupportedVersion,
                .clusterAuthorizationFailed:
                true
            default: now >= lifecycle.registrationDeadline
            }
        sometimes(.registrationRetried, when: !isFinal)
        if isFinal { return end("could not register the broker: \(error.name)") }
        lifecycle.retry(now: now)
    }

    // MARK: Heartbeats

    private func sendHeartbeat() {
        var request = BrokerHeartbeatRequest()
        request.brokerID = options.nodeID.rawValue
        request.brokerEpoch = lifecycle.epoch
        request.currentMetadataOffset = committedEnd.rawValue - 1
        // Stay fenced until the controller has received this broker's failed and cordoned log
        // directories, because unfencing may make the broker a leader.
        let isFirstReport =
            controllerUpdates.reportsDirectories && ownRegistration?.isFenced ?? true
        request.wantFence = lifecycle.stage == .registered || isFirstReport
        request.wantShutDown = lifecycle.stage == .leaving
        request.offlineLogDirs = controllerUpdates.lostDirectories
        if controllerUpdates.cordons {
            request.cordonedLogDirs =
                directories.all.filter(\.isCordoned).compactMap(\.id).sorted()
        }
        let reported = controllerUpdates.directoryChanges
        sendRequest(request) { [unowned self] result in
            lifecycle.isAsking = false
            let now = clock().monotonicMs
            switch result {
            case .success(let response) where response.errorCode == 0:
                lifecycle.refusal = .none
                lifecycle.heardMs = now
                controllerUpdates.reportedDirectoryChanges = reported
                heartbeatCompleted(response, now)
                if isFirstReport { lifecycle.nextAttempt = now }
            case .success(let response): heartbeatRefused(KafkaError(code: response.errorCode), now)
            case .failure: lifecycle.retry(now: now)
            }
        }
    }

    private func heartbeatCompleted(_ response: BrokerHeartbeatResponse, _ now: Int64) {
        guard lifecycle.stage == .leaving else {
            return lifecycle.retry(after: lifecycle.heartbeatMs, now: now)
        }
        if response.shouldShutDown {
            hasHandedOver()
        } else {
            lifecycle.retry(after: BrokerLifecycle.leavingMs, now: now)
        }
    }

    private func heartbeatRefused(_ error: KafkaError, _ now: Int64) {
        if isReplaced { return registerAgain(now) }
        if lifecycle.refusal != error {
            environment.report(.controller(.heartbeatRefused(reason: error.name)))
        }
        sometimes(.heartbeatRefused)
        lifecycle.refusal = error
        lifecycle.retry(after: lifecycle.heartbeatMs, now: now)
    }

    /// Whether the metadata contains a later registration from another process.
    ///
    /// The registration of a dead process can arrive after its successor's; that process never
    /// makes contact again. If the process is alive, it has the same `node.id`.
    private var isReplaced: Bool {
        guard let ownRegistration else { return false }
        return ownRegistration.epoch > lifecycle.epoch
            && ownRegistration.incarnationID != lifecycle.incarnationID
    }

    /// Registers again, which succeeds once the other process's session has expired. The node fails
    /// if it does not expire.
    private func registerAgain(_ now: Int64) {
        // During controlled shutdown, finish at once: the other process's registration has already
        // removed all of this broker's leaderships.
        if lifecycle.stage == .leaving { return hasHandedOver() }
        environment.report(.controller(.registrationReplaced(options.nodeID.rawValue)))
        sometimes(.registeredAgain)
        lifecycle.stage = .unregistered
        lifecycle.registrationDeadline = now + lifecycle.registrationTimeoutMs
        lifecycle.nextAttempt = now
    }

    // MARK: Shutdown

    /// Requests a controlled shutdown, which moves this broker's leaderships, then resigns as the
    /// controller. `hasLeft` becomes `true` when that is done.
    public func leave() {
        switch lifecycle.stage {
        case .registered, .serving:
            lifecycle.stage = .leaving
            lifecycle.nextAttempt = clock().monotonicMs
            settle()
        case .unregistered:
            hasHandedOver()
            settle()
        case .leaving, .gone: break
        }
    }

    /// When this broker last received a successful heartbeat response, in monotonic ms.
    public var lastContactMs: Int64 { lifecycle.heardMs }

    /// Marks the broker as gone once it leads nothing, and resigns so that another voter becomes
    /// the controller.
    private func hasHandedOver() {
        lifecycle.stage = .gone
        if quorum.voters.count > 1 { quorum.resign(now: quorumTime) }
    }

    /// Sends a heartbeat immediately when a broker enters controlled shutdown. That broker may stop
    /// only after all others have confirmed that they know it leads nothing.
    func recordShutdownProgress(_ delta: MetadataDelta) {
        let isLeaving = delta.brokers.contains {
            controller.image.brokers[$0]?.inControlledShutdown == true
        }
        guard isLeaving, lifecycle.stage == .serving else { return }
        lifecycle.nextAttempt = clock().monotonicMs
    }

    /// Whether this broker leads nothing and another controller has been notified that it may take
    /// over, or no node needs to be notified.
    public var hasLeft: Bool {
        (lifecycle.stage == .gone && !quorum.isResigning) || failure != nil
    }
}

/// The registration of this process as a controller (KIP-919).
struct ControllerLifecycle {
    let incarnationID: KafkaUUID
    /// Whether a request to the active controller is in flight.
    var isAsking = false
    /// The earliest time of the next request, in monotonic ms. The registration is not considered
    /// missing before then.
    var nextAttempt = Int64.min
    /// Whether the last ControllerRegistration request failed and must be retried.
    var isRetrying = false

    init(incarnationID: KafkaUUID) { self.incarnationID = incarnationID }

    var nextAction: Int64 { isRetrying && !isAsking ? nextAttempt : .max }
}

extension NodeController {
    /// Registers this process as a controller if the metadata lacks its registration.
    func stepControllerRegistration(now: Int64) -> Bool {
        guard options.isController, !registration.isAsking, now >= registration.nextAttempt,
            knowsController, controller.image.metadataVersion.supportsControllerRegistration,
            controller.image.controllers[options.nodeID.rawValue]?.incarnationID
                != registration.incarnationID
        else { return false }
        registration.isAsking = true
        var request = ControllerRegistrationRequest()
        request.controllerID = options.nodeID.rawValue
        request.incarnationID = registration.incarnationID
        let listener = options.controllerListener
        request.listeners = [
            .init(
                name: listener.name, host: listener.host, port: listener.port,
                securityProtocol: listener.securityProtocol)
        ]
        request.features = registeredFeatures.map {
            .init(name: $0.name, minSupportedVersion: $0.min, maxSupportedVersion: $0.max)
        }
        sendRequest(request) { [unowned self] result in
            registration.isAsking = false
            // Back off even after a success, to give the registration time to appear in the local
            // metadata.
            registration.nextAttempt = clock().monotonicMs + BrokerLifecycle.retryMs
            registration.isRetrying = (try? result.get())?.errorCode != KafkaError.none.rawValue
        }
        return true
    }
}
