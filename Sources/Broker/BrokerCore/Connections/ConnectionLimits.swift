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

    /// Returns how many connections an address may have.
    public func limit(of address: String) -> Int {
        guard !overrides.isEmpty else { return perAddress }
        // Java writes IPv6 addresses without `::`.
        return overrides[address] ?? NetworkAddress(address).flatMap { overrides["\($0)"] }
            ?? perAddress
    }
}
