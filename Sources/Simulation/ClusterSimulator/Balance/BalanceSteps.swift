import ClusterController
import KafkaWire
import Rebalancing

/// The elementary steps of a `--balance` world, and the convergence that ends it.
struct BalanceSteps {
    /// The deadline for everything that the cluster must do, in ms.
    private static let deadlineMs: Int64 = 60_000
    /// A throttle that delays no move.
    private static let fullSpeed: Int64 = 1 << 24

    let world: SimulatedWorld
    let plan: BalancePlan
    let checker: MoveChecker
    let admin: BalanceOperator
    let faults: BalanceFaults
    let draws: Draws

    init(_ world: SimulatedWorld, _ plan: BalancePlan) {
        self.world = world
        self.plan = plan
        checker = MoveChecker(world, plan)
        admin = BalanceOperator(world)
        faults = BalanceFaults(world)
        draws = Draws(seed: world.options.seed ^ 0xBA1A_57E9)
    }

    /// The newest committed metadata.
    var image: MetadataImage { world.checker.image }
    /// The brokers that should have replicas.
    var members: [Int32] { world.presentBrokers.filter { !admin.marked.contains($0) } }

    // MARK: Waiting

    /// Requires that `obstacle` returns `nil` before the deadline.
    func expect(_ obstacle: @escaping () -> String?) -> HealingStep {
        .expect(withinMs: Self.deadlineMs, obstacle: obstacle)
    }

    /// Waits for a condition that need not occur.
    func wait(atMostMs ms: Int64, until condition: @escaping () -> Bool) -> HealingStep {
        var start: Int64?
        return expect {
            let now = checker.holds.now
            start = start ?? now
            return condition() || now - (start ?? now) >= ms ? nil : "waiting"
        }
    }

    /// Waits for a move, if the balancer starts one soon.
    var anyMove: HealingStep {
        wait(atMostMs: plan.quietMs + 3 * plan.intervalMs) { !checker.moves.isEmpty }
    }

    /// Starts no further fault, and waits for the end of those in effect.
    var calm: [HealingStep] {
        [
            .run { faults.budget = 0 },
            expect { faults.activeCount == 0 ? nil : "a fault has not ended" },
        ]
    }

    // MARK: Actions

    /// Changes the operator's configs, and waits until they are committed.
    func configure(_ change: @escaping () -> Void) -> [HealingStep] {
        [.run(change), expect { admin.isIdle ? nil : "the operator's configs are not committed" }]
    }

    /// Sets `martlet.balance.bytes.per.second`.
    func throttle(_ bytesPerSecond: Int64) -> HealingStep {
        .run { admin.configs["martlet.balance.bytes.per.second"] = "\(bytesPerSecond)" }
    }

    /// Stops or crashes brokers at once, and keeps them down.
    func takeDown(_ ids: [Int32], cleanPercent: Int64) -> [HealingStep] {
        let nodes = ids.compactMap(world.node)
        let stop = HealingStep.run {
            world.absentNodes.formUnion(ids)
            for node in nodes {
                guard draws.chance(cleanPercent) else {
                    faults.crash(node)
                    continue
                }
                world.fault("\(node.name) stops")
                node.stop {}
            }
        }
        return [stop, expect { nodes.first(where: \.isUp).map { "\($0.name) has not stopped" } }]
    }

    /// Starts absent brokers, each after a pause of at most `apartMs`, and waits for them.
    func bringUp(_ ids: [Int32], apartMs: Int64) -> [HealingStep] {
        let starts = ids.flatMap { id -> [HealingStep] in
            let start = HealingStep.run {
                world.absentNodes.remove(id)
                world.node(id)?.start()
            }
            return [.pause(ms: 0...apartMs), start]
        }
        return starts + [expectActive(ids)]
    }

    /// Waits until the processes of these brokers serve clients and are unfenced.
    func expectActive(_ ids: [Int32]) -> HealingStep {
        expect {
            ids.first {
                world.node($0)?.process?.serves != true || image.brokers[$0]?.isActive != true
            }.map { "broker \($0) has not become active" }
        }
    }

    /// Requires that brokers lose all replicas. The throttle is lifted after a while, to save time.
    func expectEmpty(_ ids: [Int32]) -> [HealingStep] {
        func holder() -> Int32? { image.holders.first(where: ids.contains) }
        return [
            wait(atMostMs: plan.replaceAfterMs + 4000) { holder() == nil },
            throttle(Self.fullSpeed),
            expect { holder().map { "broker \($0) still has replicas" } },
            throttle(plan.bytesPerSecond),
        ]
    }

    /// Lets the operator crowd partitions on three brokers, first those that are being moved, and
    /// requires that they arrive there.
    func crowd(partitions count: Int, blockedPercent: Int64) -> [HealingStep] {
        let request = HealingStep.run {
            let brokers = draws.pick(BalancePlan.replicationFactor, of: members)
            let keys = draws.pick(plan.keys.count, of: plan.keys)
            let moving = keys.filter { checker.moves[$0] != nil }.prefix(Int(draws.draw(0...2)))
            let ordered: [PartitionKey] = Array(moving) + keys.filter { !moving.contains($0) }
            let targets = ordered.prefix(count).map { (key: $0, replicas: brokers) }
            world.fault("the operator reassigns \(targets.map(\.key)) to \(brokers)")
            for target in targets { checker.expect(target.key, on: target.replicas) }
            if draws.chance(blockedPercent) { faults.blockFetches(of: brokers[0]) }
            admin.reassign(targets)
        }
        let arrival = expect {
            checker.unreached.keys.min().map { "the operator's reassignment of \($0) is not done" }
        }
        return [request, arrival]
    }

    // MARK: Convergence

    /// Requires a balanced cluster, and then a period without a move.
    var convergence: [HealingStep] {
        // An accepted plan aims below the tolerance, and starts its next move within a round.
        let pauseMs = 2 * plan.intervalMs + HoldRules.observationMs
        let converged = expect {
            let isMoving = checker.holds.now - checker.lastChange < pauseMs
            return (isMoving ? "replicas still move" : imbalance).map { "not converged: \($0)" }
        }
        return calm + [
            throttle(Self.fullSpeed), converged,
            .run {
                world.trace.record(world.scheduler.now, "the cluster has converged")
                checker.isSteady = true
            },
            .pause(ms: plan.steadyMs...plan.steadyMs), .run { world.balanceCounts.count(.steady) },
        ]
    }

    private var imbalance: String? {
        if let obstacle = world.checker.obstacle { return obstacle }
        if let id = image.holders.first(where: { !members.contains($0) }) {
            return "broker \(id) still has replicas"
        }
        let partitions = image.balancedPartitions
        if let moving = partitions.first(where: \.isReassigning) {
            return "partition \(moving.id) is being reassigned"
        }
        let layout = ClusterLayout(
            brokers: members.map { LayoutBroker(id: $0, rack: plan.rack(of: $0)) },
            partitions: partitions.map {
                LayoutPartition(
                    id: TopicPartition(topic: BalancePlan.topic, partition: $0.id),
                    replicas: $0.replicas)
            })
        return RebalancePlanner.plan(layout, RebalanceGoals()).changes.first
            .map { "\($0.partition) should move from \($0.from) to \($0.to)" }
    }
}
