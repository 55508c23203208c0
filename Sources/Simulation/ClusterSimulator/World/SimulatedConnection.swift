import BrokerCore

/// A simulated TCP connection. Bytes stay ordered in each direction, are delayed and split
/// arbitrarily, and are lost when the connection breaks.
///
/// Each direction is a FIFO lane of items, including connect and close. Items are held while the
/// link is blocked or the machine has no power. If they then reach no process that knows the
/// connection, the connection is reset.
final class SimulatedConnection {
    /// The connection's source host, destination host and port.
    struct Route: Hashable, CustomStringConvertible {
        var from: Int32
        var to: Int32
        var port: UInt16
        var description: String { "\(from)->\(to):\(port)" }
        var ask: SimulatedNetwork.Way { .init(from: from, to: to) }
        var response: SimulatedNetwork.Way { .init(from: to, to: from) }
    }

    /// The callbacks of the connecting side.
    struct ClientEnd {
        /// The node process that opened the connection, which may be paused or end; `nil` for a
        /// client.
        var process: (node: SimulatedNode, generation: Int)?
        var opened: () -> Void = {}
        var received: ([UInt8]) -> Void
        var lost: (_ reason: String) -> Void

        func run(_ action: @escaping () -> Void) {
            if let process {
                process.node.run(process.generation, action)
            } else {
                action()
            }
        }
    }

    private enum Item {
        case open
        case bytes([UInt8])
        case close(String)
    }

    private final class Lane {
        let way: SimulatedNetwork.Way
        let goesToServer: Bool
        var lastArrival: Int64 = 0
        var held: [Item] = []
        /// The number of opens, byte fragments and closes in transit in this direction, excluding
        /// those held by a blocked link.
        var underWay = 0

        init(way: SimulatedNetwork.Way, goesToServer: Bool) {
            self.way = way
            self.goesToServer = goesToServer
        }
    }

    let number: UInt64
    let route: Route
    private unowned let world: SimulatedWorld
    private var client: ClientEnd
    private var hasClient = true
    /// The process that accepted the connection, until it closes it or ends.
    private var server: (process: NodeProcess, generation: Int)?
    private var isReset = false
    /// Whether traffic to the accepting side is held although the link is open.
    private var isStalled = false
    private let ask: Lane
    private let response: Lane

    /// The connection's id and event loop on the accepting side.
    var id = ConnectionID(0)
    var loop = 0
    /// Whether the accepting process has paused reading frames.
    var isPaused = false
    var backlog: [[UInt8]] = []
    var frames = FrameSplitter()

    init(_ world: SimulatedWorld, _ number: UInt64, _ route: Route, _ client: ClientEnd) {
        self.world = world
        self.number = number
        self.route = route
        self.client = client
        ask = Lane(way: route.ask, goesToServer: true)
        response = Lane(way: route.response, goesToServer: false)
    }

    /// Whether the client has not closed the connection and it has not been lost or reset.
    var isOpen: Bool { hasClient && !isReset }

    // MARK: Client side

    func open() { put(.open, ask) }

    func send(_ bytes: [UInt8]) {
        guard isOpen else { return }
        for part in world.split(bytes) { put(.bytes(part), ask) }
    }

    /// Closes the client's side. The client receives no further callbacks.
    func close() {
        guard hasClient else { return }
        hasClient = false
        put(.close("closed by the peer"), ask)
    }

    // MARK: Server side

    /// Sends a response. `nil` means that the response is unreadable, and closes the connection.
    func answered(_ bytes: [UInt8]?) {
        guard server != nil, !isReset else { return }
        guard let bytes else { return closeByServer() }
        for part in world.split(bytes) { put(.bytes(part), response) }
    }

    func closeByServer() {
        guard server != nil else { return }
        server = nil
        put(.close("closed by the peer"), response)
    }

    // MARK: Stalling and breaking

    /// Holds traffic to the accepting side, as TCP does when it backs off after packet loss. This
    /// includes data sent before the client closed the connection.
    func stall() { isStalled = true }

    func endStall() {
        isStalled = false
        release()
    }

    /// Resets the connection for both sides. Data in flight is lost.
    func reset() {
        guard !isReset else { return }
        isReset = true
        ask.held = []
        response.held = []
        world.scheduler.after(world.latency()) { [self] in loseClient("connection reset") }
        world.scheduler.after(world.latency()) { [self] in
            loseServer()
            world.network.forget(self)
        }
    }

    /// Releases both sides, to break their retain cycles with the connection.
    func dropCallbacks() {
        isReset = true
        hasClient = false
        server = nil
        client = ClientEnd(received: { _ in }, lost: { _ in })
    }

    /// Handles the end of the process on `host`.
    func processEnded(on host: Int32, isSilent: Bool) {
        if route.to == host, server != nil {
            if isSilent { server = nil } else { closeByServer() }
        }
        if route.from == host, hasClient, client.process != nil {
            if isSilent { hasClient = false } else { close() }
        }
    }

    private func loseClient(_ reason: String) {
        guard hasClient else { return }
        hasClient = false
        client.run { [client] in client.lost(reason) }
    }

    private func loseServer() {
        guard let server else { return }
        self.server = nil
        let process = server.process
        let connection = self
        world.node(route.to)?.run(server.generation) { process.disconnect(connection) }
    }

    // MARK: Lanes

    private func put(_ item: Item, _ lane: Lane) {
        let arrival = max(
            lane.lastArrival, world.scheduler.now + world.network.latency(lane.way))
        lane.lastArrival = arrival
        lane.underWay += 1
        world.scheduler.at(arrival) { [self] in
            lane.underWay -= 1
            arrive(item, lane)
        }
    }

    private func arrive(
        _ item: Item, _ lane: Lane
    ) {
        guard !isReset else { return }
        guard lane.held.isEmpty, isOpen(lane), passes(item) else { return lane.held.append(item) }
        deliver(item, lane)
        forgetIfDone()
    }

    /// Delivers the traffic that was held in each direction, if the link is open again. Later
    /// traffic queues behind it.
    func release() {
        for lane in [ask, response] where !lane.held.isEmpty {
            guard isOpen(lane) else { continue }
            world.scheduler.after(world.network.latency(lane.way)) { [self] in drain(lane) }
        }
    }

    private func drain(_ lane: Lane) {
        while !isReset, let item = lane.held.first, isOpen(lane), passes(item) {
            deliver(lane.held.removeFirst(), lane)
        }
        forgetIfDone()
    }

    private func isOpen(_ lane: Lane) -> Bool {
        world.network.isOpen(lane.way) && !(isStalled && lane.goesToServer)
    }

    private func passes(_ item: Item) -> Bool {
        switch (world.network.rules[route], item) {
        case (.drop?, _): false
        case (.dropAbove(let limit)?, .bytes(let bytes)): bytes.count <= limit
        default: true
        }
    }

    private func deliver(
        _ item: Item, _ lane: Lane
    ) {
        if lane.goesToServer { serve(item) } else { take(item) }
    }

    private func forgetIfDone() {
        let isQuiet =
            ask.held.isEmpty && response.held.isEmpty && ask.underWay == 0 && response.underWay == 0
        if !hasClient, server == nil, isQuiet { world.network.forget(self) }
    }

    private func serve(_ item: Item) {
        let node = world.node(route.to)
        switch item {
        case .open:
            guard let process = node?.process, process.accepts(route.port),
                world.network.rules[route] != .refuse
            else {
                return put(.close("connection refused"), response)
            }
            server = (process, process.generation)
            node?.run(process.generation) { [self] in process.connect(self) }
            put(.open, response)
        case .bytes(let bytes):
            guard let server else { return put(.close("connection reset"), response) }
            world.trace.mix(bytes)
            node?.run(server.generation) { [self] in server.process.received(bytes, on: self) }
        case .close: loseServer()
        }
    }

    private func take(_ item: Item) {
        guard hasClient else {
            // The client is gone, so the server receives a reset.
            if case .bytes = item { put(.close("connection reset"), ask) }
            return
        }
        switch item {
        case .open: client.run { [client] in client.opened() }
        case .bytes(let bytes):
            world.trace.mix(bytes)
            client.run { [client] in client.received(bytes) }
        case .close(let reason): loseClient(reason)
        }
    }
}
