import BlockingAdmin
import Hummingbird
import KafkaProtocol
import KafkaSecurity
import KafkaText
import MartletClient
import NodeStatus
import Rebalancing

/// Routes that plan, run and monitor a rebalance, and that show and pause the balancer.
extension ConsoleAPI {
    func addRebalanceRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.post, "rebalance/plan") { try await plan($0.body) }
        api.json(.post, "rebalance") { try await start($0.body) }
        api.json(.get, "rebalance") { _ in await progress() }
        api.json(.delete, "rebalance") { _ in try await changed { await rebalance.stop() } }
        api.json(.get, "balancer") { _ in try await balancer() }
        api.json(.post, "balancer/pause") { _ in try await setBalancerPaused(true) }
        api.json(.delete, "balancer/pause") { _ in try await setBalancerPaused(false) }
    }

    /// Returns the balancer's configs and status, or an empty object if the cluster has none.
    private func balancer() async throws -> JSONValue {
        guard let overview = try await admin.balancer() else { return .object([:]) }
        let purposes = (overview.status?.moves ?? []).map(\.reason.purpose)
        return [
            "mode": .string(overview.mode), "isPaused": .boolean(overview.isPaused),
            "marked": .array(overview.marked.map { .integer($0) }),
            "remarks": .strings(overview.remarks),
            "status": overview.status?.json ?? .null, "purposes": .strings(purposes),
            "mayPause": .boolean(try await mayAlterConfigs()),
        ]
    }

    /// Returns whether the user has ALTER_CONFIGS on the cluster. The brokers enforce it.
    private func mayAlterConfigs() async throws -> Bool {
        let request = DescribeClusterRequest(includeClusterAuthorizedOperations: true)
        let response = try await admin.send(request, to: .any, versions: 0...2).response
        // Without DESCRIBE on the cluster, the response lists no operations at all.
        let operations = response.clusterAuthorizedOperations
        return !operations.allow(.describe) || operations.allow(.alterConfigs)
    }

    private func setBalancerPaused(_ isPaused: Bool) async throws -> JSONValue {
        guard try await admin.balancerConfigs() != nil else {
            throw ConsoleError(
                409, "this cluster has no balancer",
                remedy: "Upgrade all nodes to a release of Martlet that has one.")
        }
        return try await changed { try await admin.setBalancerPaused(isPaused) }
    }

    /// Returns the planned moves without applying them.
    private func plan(_ body: BodyFields) async throws -> JSONValue {
        let goals = RebalanceGoals(
            drained: Set(try body.numbers("drain")), filled: Set(try body.numbers("fill")))
        if let broker = goals.drained.intersection(goals.filled).min() {
            throw ConsoleError(400, "broker \(broker) cannot be both filled and drained")
        }
        guard try await admin.listPartitionReassignments().isEmpty else {
            throw ConsoleError(
                409, "partition reassignments are in progress",
                remedy: "Wait for them to complete, or cancel them.")
        }
        let layout = try await layout()
        if let flaw = layout.flaw(of: goals) { throw ConsoleError(400, flaw) }
        // Plan in a detached task: it takes seconds on a large cluster, and must not block the
        // event loop that serves the connections.
        let plan = await Task.detached { RebalancePlanner.plan(layout, goals) }.value
        let before = layout.holdings
        let after = layout.applying(plan).holdings
        let brokers = layout.brokers.map { broker -> JSONValue in
            .object([
                "id": .integer(broker.id), "before": Self.row(before[broker.id]),
                "after": Self.row(after[broker.id]),
            ])
        }
        let moves = plan.changes.map { change -> JSONValue in
            .object([
                "topic": .string(change.partition.topic),
                "partition": .integer(change.partition.partition),
                "replicas": .array(change.to.map { .integer($0) }),
            ])
        }
        return .object([
            "brokers": .array(brokers), "moves": .array(moves),
            "bytes": .integer(plan.changes.reduce(0) { $0 + $1.movedBytes }),
            "problems": .strings(plan.problems),
        ])
    }

    private func layout() async throws -> ClusterLayout {
        let nodes = try await admin.describeCluster(includingFenced: true).nodes
        let online = nodes.filter { !$0.isFenced }.map(\.id)
        let disks = try await admin.describeLogDirs(of: online)
        let tails = await admin.tailBytes(of: online)
        let topics = try await admin.describeTopics(nil)
        return ClusterLayout(
            nodes, disks: try disks.mapValues { try $0.get() },
            topics: try topics.values.map { try $0.get() }, tails: tails,
            marked: try await admin.markedBrokers())
    }

    private static func row(_ holding: ClusterLayout.Holding?) -> JSONValue {
        let holding = holding ?? .init()
        return .object([
            "replicas": .integer(holding.replicas), "leaders": .integer(holding.leaders),
            "bytes": .integer(holding.bytes),
        ])
    }

    /// Starts the moves of a previewed plan.
    private func start(_ body: BodyFields) async throws -> JSONValue {
        let moves = try body.rows("moves").map { move in
            (
                TopicPartition(
                    topic: try move.text("topic"), partition: try move.number("partition")),
                try move.numbers("replicas").map { BrokerID($0) }
            )
        }
        guard !moves.isEmpty else {
            throw ConsoleError(400, "the rebalance plan has no reassignments")
        }
        return try await changed { try await rebalance.start(moves) }
    }

    private func progress() async -> JSONValue {
        guard let progress = await rebalance.progress else { return .object([:]) }
        return .object([
            "total": .integer(progress.total), "done": .integer(progress.done),
            "isRunning": .boolean(progress.isRunning), "failure": .stringOrNull(progress.failure),
        ])
    }
}
