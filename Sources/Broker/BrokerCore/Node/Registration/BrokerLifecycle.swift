import ClusterController
import KafkaConfig
import KafkaConnection
import KafkaProtocol
import KafkaWire
import LogStorage
import MetadataQuorum

/// This broker's registration state with the controller.
///
/// `unregistered` → (BrokerRegistration succeeds) `registered` → (the local metadata contains the
/// registration, and I/O threads have opened the partitions) `serving` → (`leave`) `leaving` → (the
/// controller approves the shutdown) `gone`. Heartbeats maintain the session from `registered` on
/// and request unfencing from `serving` on. A broker whose id another process has taken registers
/// again.
final class BrokerLifecycle {
    private enum Stage { case unregistered, registered, serving, leaving, gone }

    /// The backoff after a failed request. For registrations and heartbeats it doubles with each
    /// further failure, up to `maxRetryMs`.
    static let retryMs: Int64 = 100
    private static let maxRetryMs: Int64 = 1000

    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    private let channel: ControllerChannel
    private let heartbeats: BrokerHeartbeats
    private let partitions: LocalPartitions
    private let failures: NodeFailures
    private var stage = Stage.unregistered
    /// The broker epoch of the registration; -1 before registering.
    private(set) var epoch: Int64 = -1
    private(set) var incarnationID: KafkaUUID
    /// The broker epoch in the clean shutdown markers of the previous process; `nil` if they do not
    /// prove a clean shutdown.
    private var provenEpoch: Int64?
    /// Whether the broker has started accepting clients.
    private var hasServed = false
    /// Whether a BrokerRegistration request is in flight.
    private var isRegistering = false
    /// The number of consecutive failed requests.
    private var failedAttempts = 0
    /// When to send the next registration request or heartbeat, in monotonic ms.
    private var nextAttempt: Int64
    /// The deadline for registration, after which the node fails.
    private var registrationDeadline: Int64
    private let registrationTimeoutMs: Int64
    /// Whether the operator has set the timeout, which then also limits the search for a
    /// controller.
    private let isTimeoutExplicit: Bool
    /// The listeners that dynamic configs have added.
    private var addedListeners: [NodeOptions.Listener] = []
    /// When to register the changed listeners, in monotonic ms; `.max` if there is no need.
    private var nextAmendment = Int64.max
    /// Until when registration waits for the check of the metadata history, in monotonic ms.
    private var historyDeadline: Int64?
    /// The error of the last heartbeat, kept so that it is reported only once.
    private var lastRejection = KafkaError.none

    init(
        _ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica,
        channel: ControllerChannel, heartbeats: BrokerHeartbeats, partitions: LocalPartitions,
        failures: NodeFailures
    ) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        self.channel = channel
        self.heartbeats = heartbeats
        self.partitions = partitions
        self.failures = failures
        incarnationID = context.randomUUID()
        provenEpoch = LogDirectoryScan.provenBrokerEpoch(
            partitions.unopenedPlans, configuredDirectories: context.options.logDirectories.count)
        let configs = metadata.controller.brokerConfigs
        let now = context.clock().monotonicMs
        nextAttempt = now
        registrationTimeoutMs = configs.number(.initialBrokerRegistrationTimeoutMs)
        isTimeoutExplicit =
            context.options.staticConfigs[.initialBrokerRegistrationTimeoutMs] != nil
        registrationDeadline = now + registrationTimeoutMs
    }

    /// Whether the broker is registered, has opened its partitions and is not shutting down.
    var isServing: Bool { stage == .serving }
    /// Whether the broker leads nothing any more, and this node has finished resigning.
    var hasLeft: Bool { stage == .gone && !quorum.isResigning }
    /// When the last successful heartbeat response arrived, in monotonic ms.
    var lastContactMs: Int64 { heartbeats.lastContactMs }
    /// Whether the registration claimed a clean shutdown, but a replica has lost records.
    var hasFalseClaim: Bool { provenEpoch != nil && partitions.hasLostRecords }
    private var isInFlight: Bool { isRegistering || heartbeats.isInFlight }

    /// The previous broker epoch to send in BrokerRegistration, as proof that no data was lost
    /// since: this process's epoch if it has registered, else that of the last clean shutdown, else
    /// -1.
    var previousEpoch: Int64 { epoch >= 0 ? epoch : provenEpoch ?? -1 }

    /// When the next registration request or heartbeat is due, in monotonic ms; `.max` while one is
    /// in flight or after shutdown.
    var nextAction: Int64 { isInFlight || stage == .gone ? .max : nextAttempt }

    /// Ends the wait for the next request, so that a new controller is contacted immediately.
    func controllerChanged(now: Int64) { nextAttempt = min(nextAttempt, now) }

    /// Runs the next step of the lifecycle. Returns `false` if none is due.
    func step(now: Int64) -> Bool {
        if heartbeats.hasDirectoryChanges, stage == .serving { nextAttempt = .min }
        heartbeats.abandonIfControllerChanged()
        if let directory = heartbeats.overdueDirectory(now: now) {
            failures.failNode(
                "could not report the failed log directory \(directory) to the controller within "
                    + "log.dir.failure.timeout.ms\(channel.lastFailureText)")
            return true
        }
        guard context.options.isBroker, !isInFlight else { return false }
        if stage == .serving, now >= nextAmendment { amendRegistration(now: now) }
        if epoch < 0, stage == .unregistered, isTimeoutExplicit, !channel.knowsController,
            now >= registrationDeadline
        {
            failRegistration("no active controller was found")
            return true
        }
        switch stage {
        case .gone: return false
        case .registered where stepOpening(now: now): return true
        case .unregistered where !quorum.sharesHistory:
            awaitHistoryCheck(now: now)
            return false
        case .unregistered, .registered, .serving, .leaving: historyDeadline = nil
        }
        guard now >= nextAttempt, channel.knowsController else { return false }
        if stage == .unregistered { register() } else { sendHeartbeat() }
        return true
    }

    /// Ends the node if a known controller stays unreachable, as a failing registration does.
    private func awaitHistoryCheck(now: Int64) {
        guard channel.knowsController else {
            historyDeadline = nil
            return
        }
        let deadline = historyDeadline ?? now + registrationTimeoutMs
        historyDeadline = deadline
        guard now >= deadline else { return }
        failRegistration("the active controller did not serve its metadata log")
    }

    private func failRegistration(_ cause: String) {
        failures.failNode(
            "could not register the broker: \(cause) within "
                + "initial.broker.registration.timeout.ms; check that the controllers are "
                + "running and reachable\(channel.lastFailureText)")
    }

    /// Opens the partitions once the metadata has caught up, and starts serving once they are open.
    private func stepOpening(now: Int64) -> Bool {
        guard metadata.ownRegistration?.epoch == epoch else { return false }
        if partitions.beginOpening() { return true }
        guard partitions.isReady else { return false }
        if hasFalseClaim {
            withdrawClaim(now: now)
            return true
        }
        stage = .serving
        if !hasServed { context.startServing() }
        hasServed = true
        nextAttempt = now
        return true
    }

    /// Schedules the retry of a failed request.
    private func backOff(now: Int64) {
        failedAttempts += 1
        let longest = min(max(heartbeats.intervalMs, Self.retryMs), Self.maxRetryMs)
        let backoff = Backoff(first: Self.retryMs, longest: longest)
        nextAttempt = now + backoff.pause(after: failedAttempts, using: &context.random)
    }

    // MARK: Registration

    private func registration() -> BrokerRegistrationRequest {
        var request = BrokerRegistrationRequest()
        request.brokerID = context.nodeID
        request.clusterID = metadata.controller.settings.clusterID
        request.incarnationID = incarnationID
        request.listeners = (context.options.listeners + addedListeners).map {
            .init(
                name: $0.name, host: $0.host, port: $0.port, securityProtocol: $0.securityProtocol)
        }
        request.features = metadata.registeredFeatures.map {
            .init(name: $0.name, minSupportedVersion: $0.min, maxSupportedVersion: $0.max)
        }
        request.rack = context.options.rack
        request.logDirs = context.directories.online.compactMap(\.id).sorted()
        request.previousBrokerEpoch = previousEpoch
        return request
    }

    /// Registers this process as a broker, fenced; its epoch is the registration's offset.
    private func register() {
        isRegistering = true
        channel.send(registration(), lane: .heartbeat) { [unowned self] result in
            isRegistering = false
            let now = context.clock().monotonicMs
            switch result {
            case .success(let response) where response.errorCode == 0:
                registered(epoch: response.brokerEpoch, now: now)
            case .success(let response):
                registrationFailed(KafkaError(code: response.errorCode), now)
            case .failure(let error): registrationFailed(error, now)
            }
        }
    }

    /// Advertises these listeners beside those of the configuration file.
    func advertise(_ listeners: [NodeOptions.Listener]) {
        addedListeners = listeners
        nextAmendment = .min
    }

    /// Registers the same incarnation again, which keeps its epoch. A failed directory must be
    /// reported first, because the controller ignores one that the registration does not list.
    private func amendRegistration(now: Int64) {
        guard metadata.ownRegistration?.epoch == epoch, !heartbeats.hasDirectoryChanges else {
            return
        }
        nextAmendment = .max
        channel.send(registration(), checking: \.errorCode) { [unowned self] response in
            if response == nil { nextAmendment = min(nextAmendment, now + Self.maxRetryMs) }
        }
    }

    /// Records that the controller has accepted the registration.
    func registered(epoch: Int64, now: Int64) {
        self.epoch = epoch
        stage = .registered
        failedAttempts = 0
        nextAttempt = now
    }

    private func registrationFailed(_ error: KafkaError, _ now: Int64) {
        let isFinal: Bool =
            switch error {
            case .inconsistentClusterID, .invalidRegistration, .unsupportedVersion,
                .clusterAuthorizationFailed:
                true
            default: now >= registrationDeadline
            }
        sometimes(.registrationRetried, when: !isFinal)
        if isFinal {
            let remedy =
                switch error {
                case .duplicateBrokerRegistration:
                    ". Another running broker has node.id \(context.nodeID); give each "
                        + "node a unique one"
                case .unsupportedVersion:
                    ". This node does not support a level that `martlet features describe` shows. "
                        + "Upgrade it or, for a metadata.version above "
                        + "\(MetadataVersion.latestProduction), set "
                        + "unstable.feature.versions.enable=true. Kafka 4.4's share.version also "
                        + "needs `martlet features downgrade --feature share.version=1`"
                default: channel.lastFailureText
                }
            return failures.failNode("could not register the broker: \(error.name)\(remedy)")
        }
        backOff(now: now)
    }

    /// Registers again as after an unclean shutdown, which takes a new incarnation. The controller
    /// accepts it once the session of the first has expired.
    private func withdrawClaim(now: Int64) {
        incarnationID = context.randomUUID()
        stage = .unregistered
        epoch = -1
        provenEpoch = nil
        registrationDeadline = now + registrationTimeoutMs
        nextAttempt = now
    }

    /// Whether the metadata has replaced this registration with that of another process.
    ///
    /// The registration of a dead process can arrive after its successor's; that process never
    /// makes contact again. If the process is alive, it has the same `node.id`.
    private var isReplaced: Bool {
        guard let own = metadata.ownRegistration else { return false }
        // A quorum recovery can bring back an earlier registration.
        let isUndone = stage == .serving && own.epoch < epoch
        return (own.epoch > epoch || isUndone) && own.incarnationID != incarnationID
    }

    /// Registers again, which succeeds once the other process's session has expired. The node fails
    /// if it does not expire.
    private func registerAgain(_ now: Int64) {
        // During controlled shutdown, finish at once: the other process's registration has already
        // removed all of this broker's leaderships.
        if stage == .leaving { return finishLeaving() }
        context.report(.controller(.registrationReplaced(context.nodeID)))
        sometimes(.registeredAgain)
        stage = .unregistered
        registrationDeadline = now + registrationTimeoutMs
        nextAttempt = now
    }

    // MARK: Heartbeats

    private func sendHeartbeat() {
        heartbeats.send(
            epoch: epoch, wantFence: stage == .registered, wantShutDown: stage == .leaving
        ) { [unowned self] outcome, now in
            switch outcome {
            case .accepted(let shouldShutDown): heartbeatAccepted(shouldShutDown, now)
            case .rejected(let error): heartbeatRejected(error, now)
            case .failed: backOff(now: now)
            }
        }
    }

    private func heartbeatAccepted(_ shouldShutDown: Bool, _ now: Int64) {
        lastRejection = .none
        failedAttempts = 0
        var interval = heartbeats.intervalMs
        if stage == .leaving {
            if shouldShutDown { return finishLeaving() }
            interval = Self.leavingMs(brokers: metadata.image.brokers.count)
        }
        nextAttempt = heartbeats.isNextUrgent ? now : now + interval
    }

    private func heartbeatRejected(_ error: KafkaError, _ now: Int64) {
        if isReplaced { return registerAgain(now) }
        if lastRejection != error {
            context.report(.controller(.heartbeatRefused(reason: error.name)))
        }
        sometimes(.heartbeatRefused)
        lastRejection = error
        // A newly elected leader becomes the active controller within a round trip.
        if error == .notController { return backOff(now: now) }
        nextAttempt = now + heartbeats.intervalMs
    }

    /// Sends a heartbeat immediately if the controller is waiting for one after a metadata change.
    ///
    /// A broker in controlled shutdown may stop only after all others have confirmed that they know
    /// it leads nothing. And this broker, if it has been fenced, is unfenced by its next heartbeat.
    func sendHeartbeatIfAwaited(after delta: MetadataDelta) {
        guard stage == .serving else { return }
        let isAwaited = delta.brokers.contains { id in
            guard let broker = metadata.image.brokers[id] else { return false }
            let isOwn = id == context.nodeID && broker.epoch == epoch
            return broker.isFenced ? isOwn : broker.inControlledShutdown
        }
        guard isAwaited else { return }
        nextAttempt = context.clock().monotonicMs
        heartbeats.markNextUrgent()
    }

    // MARK: Shutdown

    /// Starts a controlled shutdown. Returns `false` if it has been started before.
    func leave() -> Bool {
        switch stage {
        case .registered, .serving:
            stage = .leaving
            nextAttempt = context.clock().monotonicMs
        case .unregistered: finishLeaving()
        case .leaving, .gone: return false
        }
        return true
    }

    /// Returns the heartbeat interval during controlled shutdown. It grows with the number of
    /// brokers, as does the time until all of them know the new leaders.
    private static func leavingMs(brokers: Int) -> Int64 { min(max(50, Int64(brokers / 2)), 500) }

    /// Marks the broker as gone once it leads nothing, and resigns so that another voter becomes
    /// the controller.
    private func finishLeaving() {
        stage = .gone
        if quorum.voters.count > 1 { quorum.resign(now: context.clock()) }
    }
}
