import KafkaConnection
import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// The state machine of one outgoing connection to another node, across reconnects. It carries one
/// class of requests (a lane), consumes events and the time, and produces effects.
///
/// States: `idle` → (a request) `connecting` → `settingUp`, until API versions are negotiated and
/// this node has authenticated if required → `ready`. An expiring session is re-authenticated in
/// `settingUp`, during which nothing else is sent.
///
/// Setup ends with a check of the other node's identity, if it supports one (KIP-1242). A mismatch
/// is a failure, so a stale host name is resolved again.
///
/// Any failure leads to `backingOff` and, after the backoff, to `connecting` if requests are queued
/// or to `idle` otherwise. Once `ready`, requests are sent in order and responses arrive in the
/// same order. A failed or broken connection immediately fails all requests of the lane; requests
/// submitted during the backoff wait for the next attempt. A response timeout closes the
/// connection, because it is stuck and would block later requests. A link's path may be slow, so
/// each part of a response restarts its timeout.
struct PeerConnectionCore {
    private enum State {
        case idle, connecting, settingUp, ready
        case backingOff(until: Int64)
    }

    private struct Waiting {
        let request: PeerRequest
        let deadline: Int64
    }

    let endpoint: PeerEndpoint
    private let node: BrokerID
    private let lane: PeerLane
    /// Whether the identity check has been sent on the current connection.
    private var hasSentIdentity = false
    /// Whether a request has got a response on the current connection.
    private var hasResponse = false
    private let slot: UInt64
    /// The connection's timeouts, limits and SASL credentials. The credentials are replaced when a
    /// dynamic config changes them.
    var settings: PeerSettings
    private var random: SplitMix64
    private var state = State.idle
    private var attempt: UInt64 = 0
    private var setupDeadline = Int64.max
    /// No request in flight times out before this instant.
    private var progressDeadline = Int64.min
    /// When bytes were last received (monotonic ns).
    private var lastReceived: Int64 = 0
    private var failures = 0
    private var dialogue: OutgoingConnection<PeerRequest>
    private var nonces: Nonces
    private var waiting: [Waiting] = []
    private var reader: PeerResponseReader
    private var effects: [PeerEffect] = []

    init(
        slot: UInt64, endpoint: PeerEndpoint, node: BrokerID, lane: PeerLane,
        settings: PeerSettings, random: SplitMix64
    ) {
        self.slot = slot
        self.endpoint = endpoint
        self.node = node
        self.lane = lane
        self.settings = settings
        self.random = random
        reader = PeerResponseReader(limit: settings.frameBytes)
        dialogue = OutgoingConnection(clientID: endpoint.link?.clientID ?? settings.clientID)
        nonces = Nonces(secret: settings.secret + Array("\(slot)".utf8))
    }

    private var id: PeerConnectionID { PeerConnectionID(slot: slot, attempt: attempt) }

    /// Whether the connection is closed, is not backing off and has no queued requests, so that its
    /// state can be discarded.
    var isIdle: Bool {
        if case .idle = state { return waiting.isEmpty }
        return false
    }

    mutating func takeEffects() -> [PeerEffect] {
        defer { effects.removeAll(keepingCapacity: true) }
        return effects
    }

    /// How long a link's connection stays open without a request, in ns. Its link may have been
    /// deleted or reconfigured.
    static let linkIdleNs: Int64 = 60_000_000_000

    /// When an open connection is closed because it is unused (monotonic ns).
    private var idleDeadline: Int64 {
        let isUnused = endpoint.link != nil && dialogue.inFlight.isEmpty && waiting.isEmpty
        return isUnused ? lastReceived + Self.linkIdleNs : .max
    }

    /// The instant (monotonic ns) at which `timersDue` has something to do.
    var nextDeadline: Int64? {
        var next = Int64.max
        switch state {
        case .backingOff(let until): next = until
        case .connecting, .settingUp: next = setupDeadline
        case .ready: next = idleDeadline
        case .idle: break
        }
        for entry in waiting { next = min(next, entry.deadline) }
        for entry in dialogue.inFlight { next = min(next, max(entry.deadline, progressDeadline)) }
        return next == .max ? nil : next
    }

    // MARK: Events

    /// Queues a request, and connects or sends as the state allows.
    mutating func submit(_ request: PeerRequest, now: ClockReading) {
        guard waiting.count < settings.maxWaiting else {
            return fail(
                request, .unreachable("the request queue is full (\(waiting.count) requests)"))
        }
        waiting.append(
            Waiting(request: request, deadline: now.deadline(afterMs: request.timeoutMs)))
        switch state {
        case .idle: connect(now)
        case .ready: sendWaiting(now)
        case .connecting, .settingUp, .backingOff: break
        }
    }

    /// Handles an established connection.
    mutating func connected(_ id: PeerConnectionID, now: ClockReading) {
        guard id == self.id, case .connecting = state else { return }
        state = .settingUp
        follow(.ask(dialogue.opening), now)
    }

    /// Continues the authentication with the credentials that the shell has obtained.
    mutating func credentialsFetched(
        _ result: Result<SaslCredentials, SaslError>, for id: PeerConnectionID, now: ClockReading
    ) {
        guard id == self.id, case .settingUp = state else { return }
        switch result {
        case .success(let credentials): authenticate(as: credentials, now)
        case .failure(let error): failConnection("authentication failed: \(error)", now)
        }
    }

    /// Handles a failed connection attempt or a closed connection.
    mutating func closed(
        _ id: PeerConnectionID, reason: String, wasRefused: Bool = false, now: ClockReading
    ) {
        guard id == self.id else { return }
        switch state {
        case .idle, .backingOff: return
        case .ready where dialogue.inFlight.isEmpty && waiting.isEmpty: state = .idle
        case .connecting, .settingUp, .ready: lose(reason, wasRefused: wasRefused, now)
        }
    }

    /// See `PeerConnections.receive`.
    mutating func receive(
        on id: PeerConnectionID, ifMissing count: Int,
        by write: (UnsafeMutableRawBufferPointer) -> Int
    ) -> Int? {
        let missing = reader.missingBodyBytes
        guard id == self.id, missing >= max(count, 1) else { return nil }
        unsafe reader.fill(by: write)
        return missing - reader.missingBodyBytes
    }

    mutating func received(_ bytes: RawSpan, on id: PeerConnectionID, now: ClockReading) {
        guard id == self.id else { return }
        switch state {
        case .idle, .connecting, .backingOff: return
        case .settingUp, .ready: break
        }
        lastReceived = now.monotonicNs
        // Move the reader out of `self` while it runs, because handling its output mutates `self`.
        var reader = self.reader
        self.reader = PeerResponseReader(limit: settings.frameBytes)
        var bodies: [[UInt8]] = []
        var expected = dialogue.inFlight[(reader.isWithinResponse ? 1 : 0)...]
        var fault: PeerResponseReader.Fault?
        do throws(PeerResponseReader.Fault) {
            try reader.add(
                bytes,
                header: { correlationID in
                    guard let first = expected.first, first.correlationID == correlationID else {
                        return nil
                    }
                    expected.removeFirst()
                    return first.apiKey.responseHeaderVersion(for: first.version)
                },
                response: { body in
                    bodies.append(body)
                    return true
                })
        } catch {
            fault = error
        }
        self.reader = reader
        for body in bodies {
            guard id == self.id, !dialogue.inFlight.isEmpty else { return }
            handle(body, for: dialogue.takeOldestInFlight(), now)
        }
        if let fault, id == self.id { failConnection(fault.reason, now) }
        guard case .ready = state else { return }
        if endpoint.link != nil, let request = dialogue.inFlight.first?.purpose {
            progressDeadline = now.deadline(afterMs: request.timeoutMs)
        }
        sendWaiting(now)
        if lane == .probe, dialogue.inFlight.isEmpty, waiting.isEmpty, case .ready = state {
            effects.append(.close(id))
            state = .idle
        }
    }

    /// Runs the timers that are due.
    mutating func timersDue(now: ClockReading) {
        let instant = now.monotonicNs
        let late = waiting.filter { $0.deadline <= instant }
        if !late.isEmpty {
            sometimes(.peerRequestExpires)
            waiting.removeAll { $0.deadline <= instant }
            for entry in late { fail(entry.request, .timedOut) }
        }
        if progressDeadline <= instant,
            dialogue.inFlight.contains(where: { $0.deadline <= instant })
        {
            sometimes(.peerAnswersLate)
            return failConnection("a request timed out", now)
        }
        switch state {
        case .backingOff(let until) where until <= instant:
            state = .idle
            if !waiting.isEmpty { connect(now) }
        case .connecting, .settingUp:
            guard setupDeadline <= instant else { return }
            failConnection("connection setup timed out after \(settings.setupTimeoutMs) ms", now)
        case .ready where idleDeadline <= instant:
            effects.append(.close(id))
            state = .idle
        case .backingOff, .idle, .ready: break
        }
    }

    // MARK: Connecting

    private mutating func connect(_ now: ClockReading) {
        attempt += 1
        state = .connecting
        hasSentIdentity = false
        hasResponse = false
        setupDeadline = now.deadline(afterMs: settings.setupTimeoutMs)
        reader = PeerResponseReader(limit: settings.frameBytes)
        effects.append(.connect(id, endpoint))
    }

    /// Follows authentication, because Apache Kafka ignores the expected identity before it.
    private mutating func checkIdentity(_ now: ClockReading) {
        guard !hasSentIdentity, let clusterID = settings.clusterID, node.rawValue >= 0,
            let version = dialogue.version(of: .apiVersions, in: 5...5)
        else { return becomeReady() }
        hasSentIdentity = true
        var request = ApiVersionsRequest.ofMartlet
        request.clusterID = clusterID
        request.nodeID = node.rawValue
        do throws(WireError) {
            try send(request, of: .apiVersions, version, for: nil, deadline: setupDeadline, now)
        } catch {
            failConnection("cannot encode the ApiVersions request: \(error)", now)
        }
    }

    private mutating func identityChecked(_ outcome: PeerOutcome, _ now: ClockReading) {
        switch outcome.decoded(ApiVersionsResponse.self) {
        case .failure(let failure): failConnection(failure.description, now)
        case .success(let response)
        where response.errorCode == KafkaError.rebootstrapRequired.rawValue:
            settings.misrouted(node.rawValue, endpoint)
            failConnection("the process there is not node \(node.rawValue) of this cluster", now)
        case .success: becomeReady()
        }
    }

    private mutating func becomeReady() {
        failures = 0
        setupDeadline = .max
        state = .ready
    }

    /// Runs the next step of connection setup.
    private mutating func follow(
        _ step: OutgoingConnection<PeerRequest>.Step, _ now: ClockReading
    ) {
        switch step {
        case .ask(let question):
            do throws(WireError) {
                try send(
                    question.message, of: question.apiKey, question.version, for: nil,
                    deadline: setupDeadline, now)
            } catch {
                failConnection("cannot encode the \(question.apiKey.name) request: \(error)", now)
            }
        case .negotiated: authenticate(now)
        case .loggedIn: checkIdentity(now)
        }
    }

    /// Authenticates if the other node requires it.
    private mutating func authenticate(_ now: ClockReading) {
        var login =
            endpoint.isController ? settings.controllerCredentials : settings.brokerCredentials
        if let link = endpoint.link {
            login = link.usesSASL ? settings.linkCredentials.map { .fetched($0(link)) } : nil
        }
        guard let login else { return checkIdentity(now) }
        setupDeadline = now.deadline(afterMs: settings.setupTimeoutMs)
        state = .settingUp
        switch login {
        case .plain(let username, let password):
            authenticate(as: .plain(username: username, password: password), now)
        case .scram(let hash, let username, let password):
            let prover = ScramProver(hash)
            let nonce = nonces.next()
            authenticate(
                as: .scram(prover, username: username, password: password, nonce: nonce), now)
        case .fetched(let source):
            effects.append(.fetchCredentials(id, host: endpoint.host, source))
        }
    }

    private mutating func authenticate(as credentials: SaslCredentials, _ now: ClockReading) {
        do throws(ConnectionFault) {
            follow(.ask(try dialogue.logIn(as: credentials)), now)
        } catch {
            failConnection("authentication failed: \(error)", now)
        }
    }

    // MARK: Requests and responses

    private mutating func sendWaiting(_ now: ClockReading) {
        guard !waiting.isEmpty, dialogue.inFlight.count < settings.maxInFlight else { return }
        if let renewal = dialogue.renewal, renewal <= now.monotonicNs { return authenticate(now) }
        var taken = 0
        while taken < waiting.count, dialogue.inFlight.count < settings.maxInFlight {
            let entry = waiting[taken]
            taken += 1
            let request = entry.request
            guard let version = dialogue.version(of: request.apiKey, in: request.versions) else {
                if endpoint.isController,
                    dialogue.version(of: request.apiKey, in: 0...Int16.max) == nil
                {
                    report("it does not serve \(request.apiKey.name) requests on this port", now)
                }
                fail(request, .unsupportedVersion)
                continue
            }
            do throws(WireError) {
                try send(
                    request.message, of: request.apiKey, version, for: request,
                    deadline: entry.deadline, now)
            } catch {
                fail(
                    request,
                    .malformed(
                        "cannot encode the \(request.apiKey.name) request in version \(version): "
                            + "\(error)"))
            }
        }
        waiting.removeFirst(taken)
    }

    private mutating func send(
        _ message: any KafkaMessage, of apiKey: APIKey, _ version: Int16,
        for request: PeerRequest?, deadline: Int64, _ now: ClockReading
    ) throws(WireError) {
        let frame = try dialogue.write(
            message, of: apiKey, version: version, for: request, now: now.monotonicNs,
            deadline: deadline)
        effects.append(.send(id, frame.toArray()))
    }

    private mutating func handle(
        _ body: [UInt8], for sent: OutgoingConnection<PeerRequest>.InFlight, _ now: ClockReading
    ) {
        if let request = sent.purpose {
            if !exchange(&hasResponse, with: true) { report(nil, now) }
            effects.append(.outcome(request.id, .answered(version: sent.version, body: body)))
            return
        }
        if hasSentIdentity, sent.apiKey == .apiVersions {
            return identityChecked(.answered(version: sent.version, body: body), now)
        }
        do throws(ConnectionFault) {
            follow(try dialogue.take(body, to: sent, now: now.monotonicNs, using: &random), now)
        } catch {
            failConnection(
                sent.apiKey == .apiVersions ? "\(error)" : "authentication failed: \(error)", now)
        }
    }

    // MARK: Failing

    /// Probes expect failures, and a link reports its own.
    private func report(_ failure: String?, _ now: ClockReading) {
        guard lane != .probe, endpoint.link == nil else { return }
        settings.contacted(
            PeerContact(
                node: node, endpoint: endpoint, lane: lane, failure: failure, nowMs: now.monotonicMs
            ))
    }

    private mutating func fail(_ request: PeerRequest, _ failure: PeerFailure) {
        effects.append(.outcome(request.id, .failed(failure)))
    }

    /// Closes an unusable connection.
    private mutating func failConnection(_ reason: String, _ now: ClockReading) {
        effects.append(.close(id))
        lose(reason, now)
    }

    /// Handles the loss of the connection: starts the backoff and fails all of its requests.
    private mutating func lose(
        _ reason: String, wasRefused: Bool = false, _ now: ClockReading
    ) {
        sometimes(.peerLost)
        report(reason, now)
        let wasReady = if case .ready = state { true } else { false }
        failures += 1
        let backoff = Backoff(first: settings.backoffMs, longest: settings.backoffMaxMs)
        state = .backingOff(
            until: now.deadline(afterMs: backoff.pause(after: failures, using: &random)))
        if lane == .probe { state = .idle }
        setupDeadline = .max
        progressDeadline = .min
        attempt += 1
        let lost = dialogue.inFlight
        let unsent = waiting.map(\.request)
        dialogue = OutgoingConnection(clientID: endpoint.link?.clientID ?? settings.clientID)
        waiting = []
        sometimes(.peerLostWithRequests, when: lost.contains { $0.purpose != nil })
        let text = "\(endpoint): \(reason)"
        for sent in lost {
            guard let request = sent.purpose else { continue }
            fail(request, sent.deadline <= now.monotonicNs ? .timedOut : .closed(text))
        }
        let failure: PeerFailure =
            wasReady ? .closed(text) : wasRefused ? .refused(text) : .unreachable(text)
        for request in unsent { fail(request, failure) }
    }
}
