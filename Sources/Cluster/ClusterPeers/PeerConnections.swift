public import KafkaSecurity
import KafkaWire

/// Traffic counters of the connections over which a node fetches the metadata log.
public struct QuorumTraffic: Sendable {
    public private(set) var requests = 0
    public private(set) var responses = 0
    public private(set) var bytesOut = 0
    public fileprivate(set) var bytesIn = 0

    public init() {}

    fileprivate mutating func record(_ effect: PeerEffect) {
        switch effect {
        case .send(_, let bytes):
            requests += 1
            bytesOut += bytes.count
        case .outcome(_, .answered): responses += 1
        case .connect, .fetchCredentials, .close, .outcome(_, .failed): break
        }
    }
}

/// All connections from one owner (an event loop or the controller) to other nodes: one per
/// endpoint, node and lane, opened on demand.
///
/// Sans I/O: the shell performs the effects from `takeEffects()` and reports each connection's
/// events.
public struct PeerConnections {
    private struct Key: Hashable {
        let endpoint: PeerEndpoint
        let node: BrokerID
        let lane: PeerLane
    }

    private var settings: PeerSettings
    private var random: SplitMix64
    private var slots: [Key: UInt64] = [:]
    private var cores: [UInt64: (key: Key, core: PeerConnectionCore)] = [:]
    /// The next deadline of each connection that has one, by slot (monotonic ns).
    private var deadlines: [UInt64: Int64] = [:]
    private var nextSlot: UInt64 = 1
    private var effects: [PeerEffect] = []
    public private(set) var quorumTraffic = QuorumTraffic()

    public init(settings: PeerSettings, random: SplitMix64) {
        self.settings = settings
        self.random = random
    }

    /// Sets the SASL credentials for connections that are opened from now on.
    public mutating func setCredentials(broker: PeerCredentials?, controller: PeerCredentials?) {
        settings.brokerCredentials = broker
        settings.controllerCredentials = controller
        for slot in cores.keys.sorted() { cores[slot]?.core.settings = settings }
    }

    /// Returns the effects accumulated since the last call, in the order in which the shell must
    /// perform them.
    public mutating func takeEffects() -> [PeerEffect] {
        defer { effects.removeAll(keepingCapacity: true) }
        return effects
    }

    /// The instant (monotonic ns) of the next timer.
    public var nextDeadline: Int64? { deadlines.values.min() }

    /// Submits a request on the connection for its endpoint and lane.
    public mutating func submit(_ request: PeerRequest, now: ClockReading) {
        let key = Key(endpoint: request.to, node: request.node, lane: request.lane)
        let slot = slots[key] ?? open(key)
        with(slot) { $0.submit(request, now: now) }
    }

    /// Reports that a connection was established.
    public mutating func connected(_ id: PeerConnectionID, now: ClockReading) {
        with(id.slot) { $0.connected(id, now: now) }
    }

    /// Reports the result of a `fetchCredentials` effect.
    public mutating func credentialsFetched(
        _ credentials: Result<SaslCredentials, SaslError>, for id: PeerConnectionID,
        now: ClockReading
    ) {
        with(id.slot) { $0.credentialsFetched(credentials, for: id, now: now) }
    }

    /// Reports that a connection attempt failed or a connection closed.
    ///
    /// - Parameter wasRefused: whether the attempt failed with "connection refused", meaning that
    ///   no process listens on the port.
    public mutating func closed(
        _ id: PeerConnectionID, reason: String, wasRefused: Bool = false, now: ClockReading
    ) {
        with(id.slot) { $0.closed(id, reason: reason, wasRefused: wasRefused, now: now) }
    }

    /// Consumes bytes received on a connection.
    public mutating func received(_ bytes: RawSpan, on id: PeerConnectionID, now: ClockReading) {
        if cores[id.slot]?.key.lane == .quorumFetch { quorumTraffic.bytesIn += bytes.byteCount }
        with(id.slot) { $0.received(bytes, on: id, now: now) }
    }

    /// Lets the shell receive bytes directly into the body of a response, which saves a copy. If
    /// they complete it, the next call of `received` handles it, even one without bytes.
    ///
    /// - Parameters:
    ///   - count: the number of bytes that the body must lack for `write` to be called.
    ///   - write: receives bytes at the start of the missing part, and returns their count.
    /// - Returns: whether `write` was called.
    public mutating func receive(
        on id: PeerConnectionID, ifMissing count: Int,
        by write: (UnsafeMutableRawBufferPointer) -> Int
    ) -> Bool {
        let written = unsafe cores[id.slot]?.core.receive(on: id, ifMissing: count, by: write)
        guard let written else { return false }
        if cores[id.slot]?.key.lane == .quorumFetch { quorumTraffic.bytesIn += written }
        return true
    }

    /// Runs the timers that are due at `now`.
    public mutating func timersDue(now: ClockReading) {
        let due = deadlines.compactMap { $0.value <= now.monotonicNs ? $0.key : nil }
        for slot in due.sorted() { with(slot) { $0.timersDue(now: now) } }
    }

    private mutating func open(_ key: Key) -> UInt64 {
        let slot = nextSlot
        nextSlot += 1
        slots[key] = slot
        let core = PeerConnectionCore(
            slot: slot, endpoint: key.endpoint, node: key.node, lane: key.lane, settings: settings,
            random: SplitMix64(seed: random.next()))
        cores[slot] = (key, core)
        return slot
    }

    private mutating func with(_ slot: UInt64, _ body: (inout PeerConnectionCore) -> Void) {
        guard var entry = cores.removeValue(forKey: slot) else { return }
        body(&entry.core)
        let added = entry.core.takeEffects()
        if entry.key.lane == .quorumFetch { for effect in added { quorumTraffic.record(effect) } }
        effects += added
        deadlines[slot] = entry.core.nextDeadline
        if entry.core.isIdle {
            slots[entry.key] = nil
        } else {
            cores[slot] = entry
        }
    }
}
