import ClientCore

/// Runs a production client core in the simulation, as `ClientLoop` does in a real program:
/// performs its effects, feeds back the results, and advances it at the times it requests.
final class ClientShell<Machine: ClientMachine> {
    private unowned let world: SimulatedWorld
    private var machine: Machine
    private let notify: (Machine.Output) -> Void
    private var connections: [ConnectionID: SimulatedConnection] = [:]
    private var frames: [ConnectionID: FrameSplitter] = [:]
    /// The virtual time at which the client core is next scheduled to run, in ns.
    private var wake = Int64.max
    private(set) var isStopped = false

    /// Wraps a client core for the simulation.
    ///
    /// - Parameter notify: Receives the core's outputs in order. It may call `enter`.
    init(_ world: SimulatedWorld, _ machine: Machine, notify: @escaping (Machine.Output) -> Void) {
        self.world = world
        self.machine = machine
        self.notify = notify
    }

    /// Returns the addresses of all simulated brokers, for `bootstrap.servers`.
    static func bootstrap(_ world: SimulatedWorld) -> [BrokerAddress] {
        world.options.topology.brokers.map {
            BrokerAddress(host: "node-\($0)", port: NodeProcess.brokerPort)
        }
    }

    private var now: ClientInstant { ClientInstant(nanoseconds: world.scheduler.now) }

    /// Runs `body` on the client core, and schedules the core to run at the current virtual time.
    @discardableResult
    func enter<Result>(_ body: (inout Machine, ClientInstant) -> Result) -> Result {
        defer { advance(at: world.scheduler.now) }
        return body(&machine, now)
    }

    /// Reads the core's state.
    func look<Result>(_ body: (Machine) -> Result) -> Result { body(machine) }

    /// Simulates an abrupt exit: stops delivering outputs and closes all connections.
    func stop() {
        isStopped = true
        for id in connections.keys.sorted() { connections[id]?.close() }
        connections = [:]
    }

    private func advance(at instant: Int64) {
        guard !isStopped, instant < wake else { return }
        wake = instant
        world.scheduler.at(instant) { [weak self] in
            guard let self, wake == instant else { return }
            pump()
        }
    }

    private func pump() {
        guard !isStopped else { return }
        wake = .max
        for item in machine.takeWork(now: now) { item.run() }
        machine.advance(now: now)
        let effects = machine.takeEffects()
        let outputs = machine.takeOutputs()
        if let next = machine.nextWake { advance(at: max(next.nanoseconds, world.scheduler.now)) }
        for effect in effects { carryOut(effect) }
        for output in outputs where !isStopped { notify(output) }
    }

    private func take(_ event: ConnectionEvent) {
        guard !isStopped else { return }
        machine.handle(event, now: now)
        pump()
    }

    // MARK: Effects

    private func carryOut(_ effect: ConnectionEffect) {
        switch effect {
        case .connect(let id, let address): connect(id, address)
        case .send(let id, let frame): connections[id]?.send(frame.bytes)
        case .close(let id):
            guard let connection = connections.removeValue(forKey: id) else { return }
            connection.close()
            frames[id] = nil
            world.scheduler.after(0) { [weak self] in self?.take(.closed(id, reason: "asked")) }
        case .fetchCredentials:
            preconditionFailure("simulated clients do not support authentication")
        }
    }

    private func connect(_ id: ConnectionID, _ address: BrokerAddress) {
        let route = SimulatedConnection.Route(
            from: SimulatedNetwork.clients, to: NodeProcess.node(of: address.host),
            port: address.port)
        frames[id] = FrameSplitter()
        connections[id] = world.network.connect(
            route,
            SimulatedConnection.ClientEnd(
                opened: { [weak self] in self?.take(.connected(id)) },
                received: { [weak self] bytes in
                    for frame in self?.frames[id]?.add(bytes) ?? [] {
                        self?.take(.received(id, frame))
                    }
                },
                lost: { [weak self] reason in
                    self?.connections[id] = nil
                    self?.frames[id] = nil
                    self?.take(.closed(id, reason: reason))
                }))
    }
}

extension ClientShell where Machine == ProducerCore {
    convenience init(
        _ world: SimulatedWorld, _ settings: ProducerSettings,
        notify: @escaping (ProducerCore.Output) -> Void
    ) {
        do throws(ClientError) {
            let core = try ProducerCore(settings, seed: world.random.next())
            self.init(world, core, notify: notify)
        } catch {
            preconditionFailure("invalid settings for a simulated producer: \(error)")
        }
    }
}

extension ClientShell where Machine == ConsumerCore {
    convenience init(
        _ world: SimulatedWorld, _ settings: ConsumerSettings,
        notify: @escaping (ConsumerCore.Output) -> Void
    ) {
        self.init(world, ConsumerCore(settings, seed: world.random.next()), notify: notify)
    }

    /// Subscribes the consumer, so that it joins its group. `name` identifies it in violations.
    func subscribe(to topic: String, _ name: String) {
        enter { core, now in
            do throws(ClientError) {
                try core.subscribe(.topics([topic]), now: now)
            } catch {
                world.violation("\(name) cannot subscribe: \(error)")
            }
        }
    }

    /// Reports every pending consumer error as a violation, because none is expected in any
    /// simulation.
    func takeErrors(_ name: String) {
        while let error = enter({ core, _ in core.takeError() }) {
            world.violation("\(name): \(error)")
        }
    }
}
