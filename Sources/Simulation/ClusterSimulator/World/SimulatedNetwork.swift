/// The network between hosts, whose connections can stall, break or be partitioned.
///
/// A host is a node id or `clients`, which all clients share. Each direction between two hosts can
/// be blocked separately; as with TCP, data sent in the meantime arrives once it reopens.
final class SimulatedNetwork {
    /// The host of all clients.
    static let clients: Int32 = 0
    /// The hosts from this one on are nodes of other clusters.
    static let remoteHosts: Int32 = 100

    /// A one-way link from one host to another.
    struct Way: Hashable, Comparable {
        var from: Int32
        var to: Int32
        static func < (a: Way, b: Way) -> Bool { (a.from, a.to) < (b.from, b.to) }
    }

    /// A firewall's treatment of the connections from one host to one port.
    enum Rule: Equatable {
        /// Their traffic is held in both directions.
        case drop
        /// They stall at the first larger fragment, as with a wrong MTU.
        case dropAbove(bytes: Int)
        /// They are reset, and new ones are refused.
        case refuse
    }

    private(set) var rules: [SimulatedConnection.Route: Rule] = [:]
    private unowned let world: SimulatedWorld
    /// The number of active faults that block each link.
    private var blocks: [Way: Int] = [:]
    /// The extra delay of each link, in ns.
    private var clogs: [Way: Int64] = [:]
    private var connections: [UInt64: SimulatedConnection] = [:]
    private var nextNumber: UInt64 = 1

    init(_ world: SimulatedWorld) { self.world = world }

    // MARK: Connections

    /// Starts connecting. Data sent before the connection is established is queued.
    func connect(_ route: SimulatedConnection.Route, _ client: SimulatedConnection.ClientEnd)
        -> SimulatedConnection
    {
        let connection = SimulatedConnection(world, nextNumber, route, client)
        nextNumber += 1
        connections[connection.number] = connection
        connection.open()
        return connection
    }

    /// Removes a connection that has nothing left in flight.
    func forget(_ connection: SimulatedConnection) { connections[connection.number] = nil }

    /// Releases all connections without notifying either side.
    func dropCallbacks() {
        for connection in connections.values { connection.dropCallbacks() }
        connections = [:]
    }

    /// Returns whether the link is unblocked and the destination machine has power.
    func isOpen(_ way: Way) -> Bool {
        blocks[way] == nil && world.node(way.to)?.isOff != true
    }

    /// Returns a one-way latency in ns: usually short, occasionally many times longer.
    func latency(_ way: Way) -> Int64 {
        let isLong =
            max(way.from, way.to) >= Self.remoteHosts && world.options.links?.has(.longPath) == true
        return world.latency() + (clogs[way] ?? 0) + (isLong ? 40_000_000 : 0)
    }

    /// Resets all connections from a host.
    func reset(from host: Int32) {
        for number in connections.keys.sorted() where connections[number]?.route.from == host {
            connections[number]?.reset()
        }
    }

    /// Resets a random connection in mid-stream, as a middlebox might. Both sides are notified.
    func breakOne() {
        let open = connections.values.filter(\.isOpen).map(\.number).sorted()
        guard !open.isEmpty else { return }
        let number = open[Int(world.draw(0...Int64(open.count - 1)))]
        guard let connection = connections[number] else { return }
        world.trace.record(world.scheduler.now, "connection \(connection.route) breaks")
        connection.reset()
    }

    // MARK: Faults

    /// Whether a block, a rule or an extra delay is in effect.
    var isImpaired: Bool { !blocks.isEmpty || !rules.isEmpty || !clogs.isEmpty }

    /// Sets or removes the rule of a route. Connections in the opposite direction are unaffected.
    func setRule(_ rule: Rule?, from: Int32, to: Int32, port: UInt16) {
        let route = SimulatedConnection.Route(from: from, to: to, port: port)
        rules[route] = rule
        for number in connections.keys.sorted() {
            guard let connection = connections[number], connection.route == route else { continue }
            if rule == .refuse { connection.reset() } else { connection.release() }
        }
    }

    func block(_ ways: [Way]) {
        for way in ways { blocks[way, default: 0] += 1 }
    }

    func unblock(_ ways: [Way]) {
        for way in ways {
            let left = (blocks[way] ?? 0) - 1
            blocks[way] = left > 0 ? left : nil
        }
        release()
    }

    /// Stalls the existing connections from one host to another; later ones are unaffected. Returns
    /// a closure that ends the stall.
    func stall(_ way: Way) -> () -> Void {
        let stalled = connections.values.filter { $0.route.ask == way }
            .sorted { $0.number < $1.number }
        for connection in stalled { connection.stall() }
        return { for connection in stalled { connection.endStall() } }
    }

    func clog(_ way: Way, by delay: Int64) { clogs[way] = delay }
    func unclog(_ way: Way) { clogs[way] = nil }

    /// Ends all blocks, rules, extra delays and stalls.
    func heal() {
        blocks = [:]
        rules = [:]
        clogs = [:]
        for number in connections.keys.sorted() { connections[number]?.endStall() }
    }

    /// Delivers held traffic on the links that are open again.
    func release() {
        for number in connections.keys.sorted() { connections[number]?.release() }
    }

    /// Drops an ended process's side of each connection. The peers are notified unless `isSilent`
    /// is set because the whole machine is down.
    func processEnded(on host: Int32, isSilent: Bool) {
        for number in connections.keys.sorted() {
            connections[number]?.processEnded(on: host, isSilent: isSilent)
        }
    }
}
