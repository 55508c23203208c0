import BrokerCore
import BrokerMetrics
import KafkaWire

/// One simulation: the machines, the network, the clients, the faults and the observed history.
final class SimulatedWorld {
    let options: SimulationOptions
    let scheduler: Scheduler
    var random: SplitMix64
    /// The random stream for administrative actions.
    let operators: Draws
    var trace = Trace()
    let history = History()
    let checker: ClusterChecker
    private(set) var quorumChecker: QuorumChecker!
    private(set) var network: SimulatedNetwork!
    /// The remote store and its checker, in a `tiers` simulation.
    private(set) var store: SimulatedStore?
    private(set) var tierChecker: TierChecker?
    var tierCounts = TierCounts()
    /// The checker of a simulation with a damaged node.
    private(set) var damageChecker: DamageChecker?
    /// The checker of a `healing` simulation.
    private(set) var healingChecker: HealingChecker?
    /// Whether `TierRollback` has undone the history that the other checks rely on.
    var ignoresViolations = false
    private(set) var nodes: [SimulatedNode] = []
    private var clients: [SimulatedClient] = []
    private(set) var violations: [String] = []
    /// The state of the tiered partitions at the first violation.
    private(set) var details: [String] = []
    private(set) var faults = 0
    /// The number of fault timers that have fired, whether the fault was injected or skipped.
    private(set) var dueFaults = 0
    /// Whether fault injection has ended.
    private(set) var isHealed = false
    private var hasLostDisk = false
    /// Whether a voter change was requested and its outcome is still unknown.
    var isChangingVoters = false
    /// Receives each event that a node logs.
    var onReport: ((_ node: Int32, NodeEvent) -> Void)?
    /// Receives each view that a node publishes.
    var onPublish: ((BrokerView) -> Void)?
    /// Called before a node continues to compact its logs.
    var onCleaning: ((SimulatedNode) -> Void)?
    /// Called before a node sends a frame to another.
    var onPeerRequest: ((SimulatedNode, [UInt8], SimulatedConnection) -> Void)?
    /// The cluster that responds at the addresses of this cluster's link.
    var source: SimulatedWorld?
    /// The networks of other clusters to which the nodes have connected.
    var remoteNetworks: [SimulatedNetwork] = []
    /// The nodes whose files a `links` or `balance` simulation has damaged.
    var damagedNodes: Set<Int32> = []
    var linkCounts = LinkCounts()
    var balanceCounts = BalanceCounts()
    /// The nodes that do not start, even when the world heals: they have not joined yet, are held
    /// down, or are gone for good.
    var absentNodes: Set<Int32> = []
    /// The number of times that faults have resumed.
    private var faultPeriod = 0

    init(_ options: SimulationOptions, scheduler: Scheduler = Scheduler()) {
        self.options = options
        self.scheduler = scheduler
        random = SplitMix64(seed: options.seed)
        operators = Draws(seed: options.seed ^ 0x0FE4_A704)
        checker = ClusterChecker()
        checker.world = self
        quorumChecker = QuorumChecker(self)
        network = SimulatedNetwork(self)
        if let plan = options.tiers {
            let store = SimulatedStore(self, plan)
            self.store = store
            if options.shape == .tiers { tierChecker = TierChecker(self, plan, store) }
        }
        damageChecker = options.damage.map { DamageChecker(self, $0) }
        healingChecker = options.healing.map { HealingChecker(self, $0) }
        absentNodes = Set(options.balance?.joiners ?? [])
        nodes = options.topology.nodes.map { id in
            SimulatedNode(self, id: id, monotonicOffset: draw(1...1_000_000_000_000))
        }
    }

    /// Creates a world with new machines that continues the time, trace and totals of `lost`.
    convenience init(after lost: SimulatedWorld, seed: UInt64) {
        var options = lost.options
        options.seed = seed
        self.init(options)
        scheduler.resume(after: lost.scheduler)
        history.countOperation(times: lost.history.operations)
        trace = lost.trace
        tierCounts = lost.tierCounts
        faults = lost.faults
        dueFaults = lost.dueFaults
    }

    /// Adds the totals, the trace and the violations of another cluster of the same simulation.
    func add(_ other: SimulatedWorld, named name: String) {
        history.countOperation(times: other.history.operations)
        trace.mix(other.trace.hash)
        faults += other.faults
        dueFaults = max(dueFaults, other.dueFaults)
        violations += other.violations.map { "\(name): \($0)" }
    }

    /// Returns the node with this id, or `nil` if there is none.
    func node(_ id: Int32) -> SimulatedNode? {
        id >= 1 && Int(id) <= nodes.count ? nodes[Int(id) - 1] : nil
    }

    /// The brokers that are not among `absentNodes`.
    var presentBrokers: [Int32] {
        let brokers = options.topology.brokers
        return absentNodes.isEmpty ? brokers : brokers.filter { !absentNodes.contains($0) }
    }

    func draw(_ range: ClosedRange<Int64>) -> Int64 { Int64.random(in: range, using: &random) }
    func chance(_ percent: Int64) -> Bool { percent > 0 && draw(1...100) <= percent }
    func pick<Element>(_ all: [Element]) -> Element? {
        all.isEmpty ? nil : all[Int(draw(0...Int64(all.count - 1)))]
    }

    /// Returns a one-way network latency in ns: usually short, occasionally many times longer.
    func latency() -> Int64 {
        let base = draw(1...options.latencyUs) * 1000
        return chance(2) ? base * draw(2...50) : base
    }

    /// Splits bytes randomly into the fragments in which they arrive.
    func split(_ bytes: [UInt8]) -> [[UInt8]] {
        guard bytes.count > 1, chance(options.splitPercent) else { return [bytes] }
        let cut = Int(draw(1...Int64(bytes.count - 1)))
        return [Array(bytes[..<cut]), Array(bytes[cut...])]
    }

    /// The clients' wall clock, in ms since 1970.
    var wallMs: Int64 { SimulatedNode.startWallMs + scheduler.now / 1_000_000 }

    /// Returns the pause between two steps of a workload, in ns: 0, unless the options spread the
    /// workload over the fault period.
    func pause(of steps: Int) -> Int64 { options.isPaced ? spread(steps) : 0 }

    /// Returns a random pause in ns that spreads `steps` workload steps over the fault period, or 0
    /// once that period has ended.
    func spread(_ steps: Int) -> Int64 {
        guard !isHealed else { return 0 }
        let mean = options.seconds * 800_000_000 / Int64(max(1, steps))
        return draw(0...2 * mean)
    }

    /// Records an invariant violation.
    func violation(_ text: String) {
        guard !ignoresViolations else { return }
        trace.record(scheduler.now, "VIOLATION: \(text)")
        if violations.isEmpty { details = tierChecker?.report(on: text) ?? [] }
        if violations.count < 10,
            (store == nil && damageChecker == nil && healingChecker == nil)
                || !violations.contains(text)
        {
            violations.append(text)
        }
    }

    // MARK: Lifecycle

    /// Formats the machines as a cluster and starts them.
    func start(clusterID: String = SimulatedWorld.clusterID) {
        if nodes.count > 1 {
            for node in nodes { node.format(clusterID: clusterID) }
            if options.changes.hasDynamicVoters { formatQuorum() }
        }
        for node in nodes {
            guard options.changes.joinMs > 0, !isFirst(node) else {
                node.start()
                continue
            }
            scheduleOperatorAction(ms: 1...options.changes.joinMs) { node.start() }
        }
    }

    /// Returns whether the cluster needs this node to start: the first broker and a majority of the
    /// voters.
    private func isFirst(_ node: SimulatedNode) -> Bool {
        let changes = options.changes
        let voters = options.topology.controllers.prefix(
            changes.hasDynamicVoters ? changes.firstVoters : Int.max)
        return node.id == options.topology.brokers.first
            || voters.prefix(voters.count / 2 + 1).contains(node.id)
    }

    /// The id of a cluster of several nodes.
    static let clusterID = "simulated-cluster-000w"

    /// Formats a dynamic quorum. The initial voters get the voter set, and the other nodes an empty
    /// one.
    private func formatQuorum() {
        let first = options.topology.controllers.prefix(options.changes.firstVoters)
        let voters = nodes.filter { first.contains($0.id) }.map(\.asFirstVoter)
        for node in nodes { node.formatQuorum(first.contains(node.id) ? voters : []) }
    }

    /// Kills a node's process after a fatal error, and restarts it after a delay.
    func nodeFailed(_ node: SimulatedNode, _ reason: String) {
        trace.record(scheduler.now, "\(node.name) fails: \(reason)")
        if healingChecker?.isDamaged(node.id) == false {
            violation("\(node.name) exits although its files are intact: \(reason)")
        }
        node.kill()
        scheduler.after(draw(100...2000) * 1_000_000) { node.start() }
    }

    /// Crashes a node: cuts its power if acknowledged records are flushed to disk, or else only
    /// kills its process.
    func crash(_ node: SimulatedNode) {
        if options.isFlushed {
            node.cutPower(seed: random.next())
        } else {
            node.kill()
        }
    }

    /// Cuts a machine's power during its next sync, so that only some of its writes are on disk.
    /// Then calls `action`, unless the process has already ended for another reason.
    func cutInSync(_ node: SimulatedNode, then action: @escaping () -> Void) {
        node.whenSyncing { [self] in cutSoon(node, then: action) }
    }

    /// Cuts the power during the sync that is starting, or the next one. Returns the microseconds
    /// for which the disk stalls beforehand.
    func cutSoon(_ node: SimulatedNode, then action: @escaping () -> Void) -> Int64 {
        let generation = node.generation
        // In half of the cases, stall the disk before the power cut, so that more unsynced data
        // accumulates.
        let stallUs = operators.chance(50) ? operators.draw(0...20_000) : 0
        let delayUs = stallUs > 0 ? stallUs : operators.draw(0...2 * options.syncUs)
        scheduler.after(delayUs * 1000) { [self] in
            guard node.generation == generation, !isHealed, !isDiskMissing else { return }
            crash(node)
            action()
        }
        return stallUs
    }

    /// Calls `action` at random intervals around `meanMs` until fault injection ends.
    func repeating(_ meanMs: Int64, _ action: @escaping () -> Void) {
        guard meanMs > 0 else { return }
        scheduler.after(draw(meanMs / 4...meanMs * 2) * 1_000_000) { [self, faultPeriod] in
            guard !isHealed, faultPeriod == self.faultPeriod else { return }
            action()
            repeating(meanMs, action)
        }
    }

    /// Calls a fault-injecting `action` at random intervals around `meanMs` until fault injection
    /// ends. Each occurrence is numbered, so that a rerun can skip it.
    func repeatingFault(_ meanMs: Int64, _ action: @escaping () -> Void) {
        repeating(meanMs) { [self] in if admitsFault() { action() } }
    }

    /// Numbers a fault that is due. Returns `false` if this run skips it.
    func admitsFault() -> Bool {
        dueFaults += 1
        guard options.faults?.contains(dueFaults) ?? true else { return false }
        trace.log(scheduler.now, "fault \(dueFaults):")
        return true
    }

    /// Calls `action` after a delay drawn from the random stream for administrative actions.
    func scheduleOperatorAction(ms: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        scheduler.after(operators.draw(ms) * 1_000_000, action)
    }

    /// Calls `action` at intervals around `meanMs` until fault injection ends, drawing them from
    /// the random stream for administrative actions.
    func operating(_ meanMs: Int64, _ action: @escaping () -> Void) {
        guard meanMs > 0 else { return }
        scheduleOperatorAction(ms: meanMs / 4...meanMs * 2) { [self] in
            guard !isHealed else { return }
            action()
            operating(meanMs, action)
        }
    }

    /// Records that a disk was lost and its data must be replicated from other nodes.
    func recordLostDisk() { hasLostDisk = true }

    /// Whether a lost disk's data has not been fully replicated yet.
    var isDiskMissing: Bool {
        if hasLostDisk, checker.obstacle == nil { hasLostDisk = false }
        return hasLostDisk
    }

    /// Counts and traces a fault.
    func fault(_ text: @autoclosure () -> String) {
        faults += 1
        trace.record(scheduler.now, text())
    }

    /// Registers `client`, so that its pending requests are dropped when the simulation ends.
    func add(_ client: SimulatedClient) { clients.append(client) }

    /// Breaks the retain cycles between machines, clients and scheduled events.
    func end() {
        for client in clients { client.end() }
        clients = []
        for node in nodes { node.dropCallbacks() }
        network.dropCallbacks()
        store?.onNextChange = nil
        onPeerRequest = nil
        onReport = nil
        onPublish = nil
        onCleaning = nil
        source = nil
        remoteNetworks = []
        scheduler.clear()
    }

    /// Allows faults again after `heal`. The repeating ones must be started again.
    func resumeFaults() {
        isHealed = false
        faultPeriod += 1
        store?.outages = [:]
    }

    /// Ends all faults. From now on, all work must complete.
    func heal() {
        isHealed = true
        trace.record(scheduler.now, "healed")
        network.heal()
        for node in nodes {
            node.resume()
            node.stall.end()
            if node.hasBadDisk { crash(node) }
            if !node.isUp { node.start() }
        }
    }
}
