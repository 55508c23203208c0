import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import ClusterController

/// Tests the controller's checks of steps that are based on outdated metadata, and of the keys.
@Suite struct StepTests {
    private let world = World(
        racks: Array(repeating: nil, count: 6), assignments: [[1, 2, 3], [2, 3, 4]])

    private func move(to replicas: [Int32], _ reason: MoveReason = .balance) -> BalancerMove {
        BalancerMove(
            .init(topicID: World.topicID, index: 0), from: [1, 2, 3], to: replicas, reason: reason)
    }

    @discardableResult
    private func take(
        _ moves: [BalancerMove], isAllowed: Bool = true,
        _ change: (inout BalancerStep) -> Void = { _ in }
    ) -> KafkaError {
        var step = BalancerStep(broker: 1, state: world.state ?? BalancerState())
        step.state.moves = moves
        change(&step)
        let decision = world.controller.takeBalancerStep(step.request) { _, _, _, _ in isAllowed }
        return KafkaError(code: world.apply(decision).responses[0].errorCode)
    }

    @Test func onlyTheBalancingBrokerWithTheCurrentStateIsObeyed() {
        let moves = [move(to: [1, 2, 5])]
        #expect(take(moves, isAllowed: false) == .clusterAuthorizationFailed)
        #expect(take(moves) { $0.broker = 2 } == .invalidUpdateVersion)
        #expect(take(moves) { $0.state.revision = 7 } == .invalidUpdateVersion)
        #expect(take(moves + moves) == .invalidRequest)
        #expect(take([move(to: [1, 2])]) == .invalidRequest)
        #expect(world.changeCount == 0)
        #expect(take(moves) == .none && world.assignments[0] == [1, 2, 5, 3])
    }

    @Test func noMoveStartsAfterAChangeThatTheBrokerHasMissed() {
        take([move(to: [1, 2, 5], .replace)])
        take([move(to: [1, 2, 5], .drain)])
        take([move(to: [1, 2, 7])])
        world.set(".paused", "true")
        take([move(to: [1, 2, 5])])
        world.set(".paused", nil)
        world.kill(4)
        take([move(to: [1, 2, 5])])
        world.start(4)
        world.reassign(1, to: [2, 3, 6])
        take([move(to: [1, 2, 5])])
        #expect(world.assignments[0] == [1, 2, 3] && world.state?.moves == [])
    }

    @Test func aCancellationKeepsANewReplicaThatThePartitionNeeds() {
        take([move(to: [1, 5, 6])])
        world.catchUp(0, on: 5)
        world.kill(3)
        take([])
        #expect(world.partitions[0].isr.sorted() == [1, 2, 5] && world.state?.moves.count == 1)
        world.start(3)
        world.catchUp(0, on: 3)
        take([])
        #expect(world.assignments[0] == [1, 2, 3] && world.partitions[0].isr.count == 3)
    }

    @Test func theStateIsNotAChangeOfTheBrokersConfigs() throws {
        var image = world.image
        var delta = MetadataDelta()
        try image.replay(BalancerState().nextRecord(), noting: &delta)
        #expect(delta.configs.isEmpty && !delta.isEmpty)
    }

    @Test func invalidKeysAreRejectedWithTheRemedy() {
        #expect(world.set(".state", "{}")?.contains("maintained by the controller") == true)
        #expect(world.set("", "on", on: "1")?.contains("--entity-default") == true)
        #expect(world.set(".remove.brokers", "1,x")?.contains("Invalid value x") == true)
        #expect(world.set(".remove.brokers", "-1")?.contains("Invalid value -1") == true)
        #expect(world.set("", "true")?.contains("off, advise, on") == true)
        #expect(world.set(".max.moves", "101") != nil && world.set(".max.moves", "100") == nil)
    }
}
