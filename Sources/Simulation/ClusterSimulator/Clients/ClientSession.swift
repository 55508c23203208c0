/// A client connection and its in-flight requests, in order.
final class ClientSession {
    private let world: SimulatedWorld
    private let name: String
    private var connection: SimulatedConnection?
    private var frames = FrameSplitter()
    private var waiting: [(correlation: Int32, complete: ([UInt8]?) -> Void)] = []

    init(_ world: SimulatedWorld, _ name: String, _ node: Int32) {
        self.world = world
        self.name = name
        let route = SimulatedConnection.Route(
            from: SimulatedNetwork.clients, to: node, port: NodeProcess.brokerPort)
        connection = world.network.connect(
            route,
            SimulatedConnection.ClientEnd(
                received: { [self] in received($0) },
                lost: { [self] _ in fail() }))
    }

    var isOpen: Bool { connection?.isOpen == true }
    func isWaiting(for correlation: Int32) -> Bool {
        waiting.contains { $0.correlation == correlation }
    }

    /// Sends a request. `done` receives the response frame, or `nil` if no response will arrive.
    func send(_ frame: [UInt8], _ correlation: Int32, _ done: @escaping ([UInt8]?) -> Void) {
        waiting.append((correlation, done))
        connection?.send(FrameSplitter.framed(frame))
    }

    /// Closes the connection and fails all in-flight requests.
    func close() {
        connection?.close()
        fail()
    }

    /// Drops the in-flight requests without completing them, at the end of the simulation.
    func dropCallbacks() {
        connection = nil
        waiting = []
    }

    private func fail() {
        // Breaks the retain cycle between the session and its connection.
        connection = nil
        let gone = waiting
        waiting = []
        for request in gone { request.complete(nil) }
    }

    private func received(_ bytes: [UInt8]) {
        for frame in frames.add(bytes) {
            guard !waiting.isEmpty else {
                return world.violation("\(name): received a response with no request in flight")
            }
            let request = waiting.removeFirst()
            let correlation = frame.prefix(4).reduce(Int32(0)) { $0 << 8 | Int32($1) }
            if correlation != request.correlation {
                world.violation(
                    "\(name): received the response with correlation id \(correlation) out of "
                        + "order")
            }
            request.complete(frame)
        }
    }
}
