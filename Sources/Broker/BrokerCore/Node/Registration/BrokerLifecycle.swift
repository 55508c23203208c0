import ClusterController
import KafkaConfig
import KafkaConnection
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
    private(set) var incarnationID: KafkaUUID
    /// The contents of the log directories, kept until they are opened.
    var plans: [LogDirectoryPlan]
    /// The broker epoch in the clean shutdown markers of the previous process; `nil` if they do not
    /// prove a clean shutdown.
    private var provenEpoch: Int64?
    /// Whether the registration claimed a clean shutdown, but a replica has lost records.
    private(set) var hasFalseClaim = false
    /// The previous broker epoch to send in BrokerRegistration, as proof that no data was lost
    /// since: this process's epoch if it has registered, else that of the last clean shutdown, else
    /// -1.
    var previousEpoch: Int64 { epoch >= 0 ? epoch : provenEpoch ?? -1 }
    /// Whether the broker has started accepting clients.
    var hasServed = false
    /// Whether a request to the active controller is in flight.
    var isAsking = false
    /// The destination of the heartbeat in flight, if any.
    var heartbeatTarget: ControllerLocation?
    /// The number of heartbeats sent. Only the outcome of the latest one counts.
    var heartbeats = 0
    /// Whether the next heartbeat must follow the one in flight immediately.
    var isHeartbeatUrgent = false
    /// The number of consecutive failed requests.
    var failures = 0
    /// When to send the next registration request or heartbeat, in monotonic ms.
    var nextAttempt: Int64
    /// The deadline for registration, after which the node fails.
    var registrationDeadline: Int64
    let registrationTimeoutMs: Int64
    let heartbeatMs: Int64
    /// The error of the last heartbeat, kept so that it is reported only once.
    var refusal = KafkaError.none

    /// The backoff after a failed request. For registrations and heartbeats it doubles with each
    /// further failure, up to `maxRetryMs`.
    static let retryMs: Int64 = 100
    static let maxRetryMs: Int64 = 1000

    /// Returns the heartbeat interval during controlled shutdown. It grows with the number of
    /// brokers, as does the time until all of them know the new leaders.
    static func leavingMs(brokers: Int) -> Int64 { min(max(50, Int64(brokers / 2)), 500) }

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

    /// Until when registration waits for the check of the metadata history, in monotonic ms.
    var historyDeadline: Int64?
    /// When the last successful heartbeat response arrived, in monotonic ms.
    var heardMs = Int64.min
    /// When the next registration request or heartbeat is due, in monotonic ms; `.max` while one is
    /// in flight or after shutdown.
    var nextAction: Int64 { isAsking || stage == .gone ? .max : nextAttempt }

    /// Records that a replica lacks records that it had at the last shutdown.
    mutating func recordDataLoss() { hasFalseClaim = provenEpoch != nil }

    /// Registers again as after an unclean shutdown, which takes a new incarnation. The controller
    /// accepts it once the session of the first has expired.
    mutating func withdrawClaim(as incarnationID: KafkaUUID, now: Int64) {
        self.incarnationID = incarnationID
        (stage, epoch, provenEpoch, hasFalseClaim) = (.unregistered, -1, nil, false)
        registrationDeadline = now + registrationTimeoutMs
        nextAttempt = now
    }

    /// Schedules the retry of a failed request.
    mutating func backOff(now: Int64, using random: inout SplitMix64) {
        failures += 1
        let longest = min(max(heartbeatMs, Self.retryMs), Self.maxRetryMs)
        let backoff = Backoff(first: Self.retryMs, longest: longest)
        nextAttempt = now + backoff.pause(after: failures, using: &random)
    }
}

extension NodeController {
    /// Runs the next step of this broker's lifecycle, if one is due.
    func stepLifecycle(now: Int64) -> Bool {
        if let target = lifecycle.heartbeatTarget, knowsController, controllerLocation != target {
            // Do not wait for a controller that has been replaced, because it may be hung.
            lifecycle.heartbeats += 1
            lifecycle.heartbeatTarget = nil
            lifecycle.isAsking = false
        }
        guard options.isBroker, !lifecycle.isAsking else { return false }
        switch lifecycle.stage {
        case .gone: return false
        case .registered where stepOpening(now: now): return true
        case .unregistered where !quorum.sharesHistory:
            awaitHistoryCheck(now: now)
            return false
        case .unregistered, .registered, .serving, .leaving: lifecycle.historyDeadline = nil
        }
        guard now >= lifecycle.nextAttempt, knowsController else { return false }
        lifecycle.isAsking = true
        if lifecycle.stage == .unregistered { register() } else { sendHeartbeat() }
        return true
    }

    /// Ends the node if a known controller stays unreachable, as a failing registration does.
    private func awaitHistoryCheck(now: Int64) {
        guard knowsController else { return lifecycle.historyDeadline = nil }
        let deadline = lifecycle.historyDeadline ?? now + lifecycle.registrationTimeoutMs
        lifecycle.historyDeadline = deadline
        guard now >= deadline else { return }
        end(
            "could not register the broker: the active controller did not serve its metadata log "
                + "within initial.broker.registration.timeout.ms; check that the controllers are "
                + "running and reachable")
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
        if lifecycle.hasFalseClaim {
            lifecycle.withdrawClaim(as: KafkaUUID.random(using: &random), now: now)
            return true
        }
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
        sendRequest(request, lane: .heartbeat) { [unowned self] result in
            lifecycle.isAsking = false
            let now = clock().monotonicMs
            switch result {
            case .success(let response) where response.errorCode == 0:
                lifecycle.epoch = response.brokerEpoch
                lifecycle.stage = .registered
                lifecycle.failures = 0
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
        if isFinal {
            let remedy =
                error == .duplicateBrokerRegistration
                ? ". Another running broker has node.id \(options.nodeID.rawValue); give each "
                    + "node a unique one" : ""
            return end("could not register the broker: \(error.name)\(remedy)")
        }
        lifecycle.backOff(now: now, using: &random)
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
        send(request, repeatsImmediately: isFirstReport)
    }

    private func send(_ request: BrokerHeartbeatRequest, repeatsImmediately: Bool) {
        let reported = controllerUpdates.directoryChanges
        let target = controllerLocation
        lifecycle.heartbeats += 1
        lifecycle.heartbeatTarget = target
        lifecycle.isHeartbeatUrgent = repeatsImmediately
        let number = lifecycle.heartbeats
        quorum.brokerCount = controller.image.brokers.count
        quorum.heartbeatSent(now: quorumTime)
        sendRequest(request, lane: .heartbeat) { [unowned self] result in
            guard number == lifecycle.heartbeats else { return }
            lifecycle.isAsking = false
            lifecycle.heartbeatTarget = nil
            let now = clock().monotonicMs
            switch result {
            case .success(let response) where response.errorCode == 0:
                controllerUpdates.reportedDirectoryChanges = reported
                return heartbeatCompleted(response, by: target, now)
            case .success(let response): heartbeatRefused(KafkaError(code: response.errorCode), now)
            case .failure: lifecycle.backOff(now: now, using: &random)
            }
            quorum.heartbeatFailed(now: quorumTime)
        }
    }

    private func heartbeatCompleted(
        _ response: BrokerHeartbeatResponse, by target: ControllerLocation, _ now: Int64
    ) {
        lifecycle.refusal = .none
        lifecycle.failures = 0
        lifecycle.heardMs = now
        if case .at(let leader, _) = target {
            let isSupported = controller.image.supportsLongPolls(controller: leader.rawValue)
            quorum.heartbeatAccepted(
                by: leader, intervalMs: isSupported ? lifecycle.heartbeatMs : nil, now: quorumTime)
        }
        var interval = lifecycle.heartbeatMs
        if lifecycle.stage == .leaving {
            if response.shouldShutDown { return hasHandedOver() }
            interval = BrokerLifecycle.leavingMs(brokers: controller.image.brokers.count)
        }
        lifecycle.nextAttempt = lifecycle.isHeartbeatUrgent ? now : now + interval
    }

    private func heartbeatRefused(_ error: KafkaError, _ now: Int64) {
        if isReplaced { return registerAgain(now) }
        if lifecycle.refusal != error {
            environment.report(.controller(.heartbeatRefused(reason: error.name)))
        }
        sometimes(.heartbeatRefused)
        lifecycle.refusal = error
        // A newly elected leader becomes the active controller within a round trip.
        if error == .notController { return lifecycle.backOff(now: now, using: &random) }
        lifecycle.nextAttempt = now + lifecycle.heartbeatMs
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

    /// Sends a heartbeat immediately if the controller is waiting for one after a metadata change.
    ///
    /// A broker in controlled shutdown may stop only after all others have confirmed that they know
    /// it leads nothing. And this broker, if it has been fenced, is unfenced by its next heartbeat.
    func sendHeartbeatIfAwaited(after delta: MetadataDelta) {
        guard lifecycle.stage == .serving else { return }
        let isAwaited = delta.brokers.contains { id in
            guard let broker = controller.image.brokers[id] else { return false }
            let isOwn = id == options.nodeID.rawValue && broker.epoch == lifecycle.epoch
            return broker.isFenced ? isOwn : broker.inControlledShutdown
        }
        guard isAwaited else { return }
        lifecycle.nextAttempt = clock().monotonicMs
        lifecycle.isHeartbeatUrgent = true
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
