import KafkaProtocol
import KafkaWire

/// Delays the registration of a process until after that of its successor.
///
/// A broker's connection stalls with its registration, and the process is killed. Its successor
/// registers, and is halted until it is fenced. The controller then accepts the first request, so
/// the successor must register again.
final class LateRegistrations {
    private let world: SimulatedWorld
    private var isBusy = false

    init(_ world: SimulatedWorld) { self.world = world }

    func start() {
        guard world.options.changes.delaysRegistrations else { return }
        world.onPeerRequest = { [self] node, frame, connection in
            // The API key follows the frame's length.
            let key = frame.dropFirst(4).prefix(2).reduce(Int16(0)) { $0 << 8 | Int16($1) }
            guard key == APIKey.brokerRegistration.rawValue, !isBusy, mayContinue,
                world.operators.chance(30)
            else { return }
            isBusy = true
            connection.stall()
            world.scheduleOperatorAction(ms: 1...100) { [self] in replace(node, connection) }
        }
    }

    /// A late registration counts as an unclean shutdown, which must not add to a lost disk.
    private var mayContinue: Bool { !world.isHealed && !world.isDiskMissing }

    private func replace(_ node: SimulatedNode, _ connection: SimulatedConnection) {
        guard mayContinue, connection.isOpen, !node.hasBadDisk else { return end(connection) }
        world.fault("\(node.name) is killed while its registration is delayed")
        let epoch = world.checker.image.brokers[node.id]?.epoch
        node.kill()
        node.start()
        wait(connection) { [world] in
            let broker = world.checker.image.brokers[node.id]
            return broker?.epoch != epoch && broker?.isFenced == false
        } then: { [self] in
            haltUntilFenced(node, connection)
        }
    }

    private func haltUntilFenced(_ node: SimulatedNode, _ connection: SimulatedConnection) {
        world.fault("halt of \(node.name), until its old registration arrives")
        node.halt()
        world.scheduleOperatorAction(ms: 10_000...13_000) { node.resume() }
        wait(connection) { [world] in
            !node.isHalted || world.checker.image.brokers[node.id]?.isFenced == true
        } then: { [self] in
            end(connection)
        }
    }

    private func end(_ connection: SimulatedConnection) {
        isBusy = false
        if world.isDiskMissing { connection.reset() } else { connection.endStall() }
    }

    /// Calls `then` once the condition holds, unless the attempt must end first.
    private func wait(
        _ connection: SimulatedConnection, until condition: @escaping () -> Bool,
        then: @escaping () -> Void
    ) {
        guard mayContinue else { return end(connection) }
        if condition() { return then() }
        world.scheduler.after(20_000_000) { [self] in
            wait(connection, until: condition, then: then)
        }
    }
}
