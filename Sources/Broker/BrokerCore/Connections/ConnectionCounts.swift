import ClusterController
import KafkaConfig
import KafkaSecurity

/// Limits on the number of connections and on their creation rate. These Kafka configs can change
/// at run time.
public struct ConnectionLimits: Sendable {
    /// `max.connections`: at this limit, no connection is accepted until one closes.
    public var total = Int.max
    /// `max.connection.creation.rate`: the maximum number of connections accepted per second.
    public var rate = Int.max
    /// `max.connections` and `max.connection.creation.rate` for one listener
    /// (`listener.name.NAME.…`), defaulting to the broker's values.
    public var listenerTotal = Int.max
    public var listenerRate = Int.max
    /// Whether the listener is exempt from the broker-wide limits, so that clients cannot lock
    /// other nodes out. True for controller listeners, and for the inter-broker listener if clients
    /// have a separate one.
    public var isProtected = false
    /// `max.connections.per.ip`: excess connections are closed immediately.
    public var perAddress = Int.max
    /// `max.connections.per.ip.overrides`, by address.
    public var overrides: [String: Int] = [:]
    /// The `connection_creation_rate` client quota of an address (KIP-612). Excess connections are
    /// closed.
    public var addressRate: @Sendable (String) -> Int = { _ in .max }

    public init() {}

    /// Creates the limits in force for a listener.
    ///
    /// - Parameter brokerListeners: the listeners for brokers and clients; any other is a
    ///   controller listener.
    public init(_ controller: Controller, listener: String, brokerListeners: [String]) {
        let configs = controller.brokerConfigs
        total = Int(configs.number(.maxConnections))
        rate = Int(configs.number(.maxConnectionCreationRate))
        listenerTotal = Int(configs.number(.maxConnections, listener: listener))
        listenerRate = Int(configs.number(.maxConnectionCreationRate, listener: listener))
        isProtected =
            !brokerListeners.contains(listener)
            || brokerListeners.count > 1
                && listener == ReplicationSettings.interBrokerListener(controller)
        perAddress = Int(configs.number(.maxConnectionsPerIP))
        // An invalid value would have been rejected when it was set.
        overrides = (try? BrokerConfigs.connectionsByAddress(configs)) ?? [:]
        let quotas = controller.image.quotas
        addressRate = { quotas.connectionRate(of: $0) ?? .max }
    }

    func limit(of address: String) -> Int {
        guard !overrides.isEmpty else { return perAddress }
        // Java writes IPv6 addresses without `::`.
        return overrides[address] ?? NetworkAddress(address).flatMap { overrides["\($0)"] }
            ?? perAddress
    }
}

/// A token bucket that limits an event rate and holds at most one second's worth of tokens.
struct EventRate {
    /// The available tokens; `nil` before the first event.
    private var left: Double?
    private(set) var lastNs: Int64 = 0

    /// Returns the time in ns until another event is allowed, or `nil` if one is allowed now.
    ///
    /// - Parameter rate: events per second; `Int.max` for no limit.
    mutating func pauseNs(_ rate: Int, _ nowNs: Int64) -> Int64? {
        guard rate < .max else { return nil }
        fill(rate, nowNs)
        guard let left, left < 1 else { return nil }
        return Int64(min((1 - left) / Double(max(1, rate)) * 1e9, 1e9).rounded(.up))
    }

    /// Consumes a token for one event.
    mutating func use(_ rate: Int, _ nowNs: Int64) {
        guard rate < .max else {
            left = nil
            return
        }
        fill(rate, nowNs)
        left = (left ?? 0) - 1
    }

    private mutating func fill(_ rate: Int, _ nowNs: Int64) {
        let maximum = Double(rate)
        let passed = Double(max(0, nowNs - lastNs)) / 1e9
        left = min(maximum, (left ?? maximum) + passed * maximum)
        lastNs = max(lastNs, nowNs)
    }
}

/// Counts a node's connections in total, by listener and by client address.
public struct ConnectionCounts {
    public private(set) var total = 0
    private var byAddress: [String: Int] = [:]
    private var byListener: [String: Int] = [:]
    private var rate = EventRate()
    private var listenerRates: [String: EventRate] = [:]
    private var addressRates: [String: EventRate] = [:]

    /// Once the connection rates of this many client addresses are tracked, the addresses that have
    /// not connected for a second are dropped from the table.
    private static let ratedAddresses = 4096

    public init() {}

    /// Whether a listener may accept one more connection.
    public enum Room: Equatable, Sendable {
        case now
        /// The connection count is at its limit: accept the next connection only after one closes.
        case whenOneEnds
        /// The connection creation rate is at its limit: accept the next connection after this
        /// delay, in ns.
        case after(Int64)
    }

    public mutating func room(
        on listener: String, _ limits: ConnectionLimits, nowNs: Int64
    ) -> Room {
        guard limits.isProtected || total < limits.total,
            byListener[listener, default: 0] < limits.listenerTotal
        else { return .whenOneEnds }
        let brokerPause = limits.isProtected ? nil : rate.pauseNs(limits.rate, nowNs)
        let ownPause = listenerRates[listener, default: EventRate()]
            .pauseNs(limits.listenerRate, nowNs)
        let pause = max(brokerPause ?? 0, ownPause ?? 0)
        return pause > 0 ? .after(pause) : .now
    }

    /// The verdict on an accepted connection.
    public enum Admission: Equatable, Sendable {
        case admitted
        /// The address has exceeded its connection limit; close the connection.
        case tooMany
        /// The address has exceeded its creation rate; close the connection after the given delay
        /// in ns.
        case tooFast(Int64)
    }

    /// Counts an accepted connection until `ended` is called for it.
    public mutating func accepted(
        from address: String, on listener: String, _ limits: ConnectionLimits, nowNs: Int64
    ) -> Admission {
        total += 1
        byAddress[address, default: 0] += 1
        byListener[listener, default: 0] += 1
        if let pause = addressPause(address, limits, nowNs) { return .tooFast(pause) }
        if !limits.isProtected { rate.use(limits.rate, nowNs) }
        listenerRates[listener, default: EventRate()].use(limits.listenerRate, nowNs)
        return byAddress[address, default: 0] <= limits.limit(of: address) ? .admitted : .tooMany
    }

    private mutating func addressPause(
        _ address: String, _ limits: ConnectionLimits, _ nowNs: Int64
    ) -> Int64? {
        let maximum = limits.addressRate(address)
        guard maximum < .max else { return nil }
        if addressRates.count >= Self.ratedAddresses, addressRates[address] == nil {
            addressRates = addressRates.filter { nowNs - $0.value.lastNs < 1_000_000_000 }
        }
        if let pause = addressRates[address, default: EventRate()].pauseNs(maximum, nowNs) {
            return pause
        }
        addressRates[address, default: EventRate()].use(maximum, nowNs)
        return nil
    }

    /// Stops counting a connection that has closed.
    public mutating func ended(from address: String, on listener: String) {
        guard let count = byAddress[address] else { return }
        total -= 1
        byAddress[address] = count > 1 ? count - 1 : nil
        byListener[listener, default: 1] -= 1
    }
}
