import ClientCore
import KafkaWire
import Testing

@testable import ConnectWorkerCore

@Suite struct SinkWorldTests {
    private static let name = SinkWorld.connector

    private static func running(seed: Int, tasks: Int = 2) -> SinkWorld {
        var world = SinkWorld(seed: UInt64(seed))
        world.work.reportsPauses = false
        world.work.refreshInterval = .seconds(60)
        world.work.start()
        world.work.start()
        world.work.log.append(.connector(name, ["tasks": "\(tasks)"]))
        world.work.pass(.zero)
        world.tick()
        return world
    }

    private static func pass(_ seconds: Int, _ world: inout SinkWorld) {
        for _ in 0..<seconds { world.tick() }
        world.work.settle()
    }

    private static func stalls(_ world: SinkWorld) -> [String] {
        world.members.compactMap { $0.core.stall(at: world.work.now) }
    }

    /// A batch takes 23 times as long as `max.poll.interval.ms`, and even a full write exceeds it.
    @Test func slowSinksFinishLargeBatchesAfterRebalance() {
        var world = Self.running(seed: 1)
        world.timePerRecord = .seconds(1)
        for partition in 0..<SinkWorld.partitions { world.append(700, to: partition) }
        Self.pass(5, &world)
        world.work.log.append(.restart(Self.name, includesTasks: true, onlyFailed: false))
        world.work.settle()
        Self.pass(2500, &world)
        #expect(world.committed == world.ends && world.repeats <= 4 * SinkWorld.maxRecords)
    }

    @Test func reportsStallOnlyWhileItHasInput() {
        var world = Self.running(seed: 1, tasks: 1)
        world.isSystemDown = true
        Self.pass(100, &world)
        #expect(Self.stalls(world).isEmpty)
        world.append(10, to: 0)
        Self.pass(29, &world)
        #expect(Self.stalls(world).isEmpty)
        Self.pass(4, &world)
        #expect(Self.stalls(world).first?.contains("committed nothing for more than 30") == true)
        world.isSystemDown = false
        Self.pass(22, &world)
        #expect(Self.stalls(world).isEmpty && world.committed == world.ends)
    }

    @Test func reportsTaskThatRepeatsItself() {
        var world = Self.running(seed: 1, tasks: 1)
        world.append(10, to: 0)
        for _ in 0..<2 {
            #expect(Self.stalls(world).isEmpty)
            world.failsNextFlush = true
            while world.failsNextFlush { world.tick() }
        }
        #expect(Self.stalls(world).first?.contains("again and again") == true)
        Self.pass(12, &world)
        #expect(Self.stalls(world).isEmpty && world.committed == world.ends)
    }

    /// The system stays slow when the other faults end.
    @Test(arguments: 0..<1000)
    func everyTaskCatchesUpOrFailsWithTheCause(_ seed: Int) throws {
        var world = Self.running(seed: seed, tasks: 1 + seed % 3)
        var random = SplitMix64(seed: UInt64(seed) &+ 1000)
        for _ in 0..<12 {
            world.append(
                .random(in: 1...80, using: &random), to: .random(in: 0..<3, using: &random))
            Self.disturb(&world, &random)
            world.work.settle()
            Self.pass(.random(in: 0..<12, using: &random), &world)
        }
        world.isSystemDown = false
        world.work.discoveryError = nil
        world.work.log.append(.target(Self.name, .started))
        world.work.discoveredTasks = 1 + (seed + 1) % 3
        if world.work.alive.isEmpty { world.work.start() }
        var status: ConnectorStatus?
        for _ in 0..<100 {
            Self.pass(20, &world)
            status = world.work.workers[world.work.alive[0]]?.cluster.status(of: Self.name)
            let states = status?.tasks.map(\.status.status.state) ?? []
            guard states.count == world.work.discoveredTasks,
                status?.connector.status == RunStatus(.running),
                states.allSatisfy({ $0 == .running || $0 == .failed })
            else { continue }
            guard world.committed == world.ends || !states.contains(.running) else { continue }
            // An evicted member may still be writing records that another has committed.
            guard world.members.allSatisfy({ $0.attempt == nil }) else { continue }
            for task in status?.tasks ?? [] where task.status.status.state == .failed {
                #expect(task.status.status.trace == "a malformed record")
            }
            #expect(world.accidents > 0 || world.repeats == 0)
            Self.pass(31, &world)
            #expect(Self.stalls(world).isEmpty)
            return
        }
        Issue.record("\(world.committed) of \(world.ends) committed: \(String(describing: status))")
    }

    private static func disturb(_ world: inout SinkWorld, _ random: inout SplitMix64) {
        switch Int.random(in: 0..<13, using: &random) {
        case 0:
            world.timePerRecord = .milliseconds([35, 300, 1000].randomElement(using: &random) ?? 1)
        case 1:
            world.isSystemDown = true
            world.work.discoveryError = "timed out"
            pass(.random(in: 60..<130, using: &random), &world)
            world.isSystemDown = .random(using: &random)
        case 2:
            world.isGroupDenied = true
            pass(3, &world)
            world.isGroupDenied = false
        case 3:
            world.deniedPartition = .random(in: 0..<3, using: &random)
            pass(3, &world)
            world.deniedPartition = nil
        case 4: world.recreateTopic()
        case 5: world.failsNextFlush = true
        case 6: world.work.log.append(.restart(name, includesTasks: true, onlyFailed: false))
        case 7: world.work.log.append(.target(name, .paused))
        case 8: world.work.log.append(.target(name, .started))
        case 9: if world.work.alive.count < 4 { world.work.start() }
        case 10:
            guard world.work.alive.count > 1 else { return }
            if let id = world.work.alive.randomElement(using: &random) { world.work.kill(id) }
        case 11: world.rejectsNextWrite = Int.random(in: 0..<3, using: &random) == 0
        default: world.work.discoveryError = nil
        }
    }
}
