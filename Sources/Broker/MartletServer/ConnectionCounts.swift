import BrokerCore
import BrokerMetrics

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
struct ConnectionCounts {
    private(set) var total = 0
    private var byAddress: [String: Int] = [:]
    private var byListener: [String: Int] = [:]
    private var rate = EventRate()
    private var listenerRates: [String: EventRate] = [:]
    private var addressRates: [String: EventRate] = [:]

    /// Once the connection rates of this many client addresses are tracked, the addresses that have
    /// not connected for a second are dropped from the table.
    private static let ratedAddresses = 4096

    /// Whether a listener may accept one more connection.
    enum Room: Equatable, Sendable {
        case now
        /// The connection count is at its limit: accept the next connection only after one closes.
        case whenOneEnds
        /// The connection creation rate is at its limit: accept the next connection after this
        /// delay, in ns.
        case after(Int64)
    }

    mutating func room(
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

    /// Returns the event for the limit because of which `room` was returned; `nil` for `.now`.
    func event(for room: Room, on listener: String, _ limits: ConnectionLimits) -> LimitEvent? {
        func reached(_ key: String, own: Int, shared: Int, isOwn: Bool, _ effect: String)
            -> LimitEvent
        {
            // A listener without its own value has that of the broker.
            let prefix = isOwn && own != shared ? "listener.name.\(listener.lowercased())." : ""
            return .reached(
                key: prefix + key, value: isOwn ? own : shared,
                effect: "listener \(listener) \(effect)")
        }
        return switch room {
        case .now: nil
        case .whenOneEnds:
            reached(
                "max.connections", own: limits.listenerTotal, shared: limits.total,
                isOwn: byListener[listener, default: 0] >= limits.listenerTotal,
                "accepts no connection until one closes")
        case .after:
            reached(
                "max.connection.creation.rate", own: limits.listenerRate, shared: limits.rate,
                isOwn: limits.isProtected || limits.listenerRate < limits.rate,
                "delays new connections")
        }
    }

    /// The verdict on an accepted connection.
    enum Admission: Equatable, Sendable {
        case admitted
        /// The address has exceeded its connection limit; close the connection.
        case tooMany
        /// The address has exceeded its creation rate; close the connection after the given delay
        /// in ns.
        case tooFast(Int64)
    }

    /// Counts an accepted connection until `ended` is called for it.
    mutating func accepted(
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
    mutating func ended(from address: String, on listener: String) {
        guard let count = byAddress[address] else { return }
        total -= 1
        byAddress[address] = count > 1 ? count - 1 : nil
        byListener[listener, default: 1] -= 1
    }
}
