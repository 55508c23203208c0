import KafkaWire

/// The administrative changes of a simulation, and other features added after the first seeds were
/// run. It uses its own random stream, so that runs without it are unchanged.
public struct ChangePlan: Sendable {
    /// The number of log directories per broker; the first holds the metadata log.
    var directories = 1
    /// The maximum drift of the nodes' monotonic clocks in either direction, in thousandths.
    var driftPermille: Int64 = 0
    /// Whether the voters are dynamic and stored in the metadata log (KIP-853) instead of
    /// configured statically.
    var hasDynamicVoters = false
    /// The number of initial voters; the other controllers are added over time.
    var firstVoters = 0
    /// Whether controllers add themselves as voters (KIP-1186).
    var autoJoins = false
    /// Mean virtual time between two changes of a kind, in ms; 0 for none.
    var wipeMs: Int64 = 0
    var reassignMs: Int64 = 0
    var voterMs: Int64 = 0
    var configMs: Int64 = 0
    var moveMs: Int64 = 0
    /// Mean virtual time between two faults that move a partition's leadership to another replica
    /// and back (`LeaderRelay`), in ms; 0 for none.
    var relayMs: Int64 = 0
    /// Mean virtual time between two delayed ISR change requests, in ms; 0 for none.
    var lateProposalMs: Int64 = 0
    /// Mean virtual time between two elections with competing candidates, in ms; 0 for none.
    var splitVoteMs: Int64 = 0
    /// Mean virtual time between two kills that lose the recovery points, in ms; 0 for none.
    var lostCheckpointMs: Int64 = 0
    /// Whether registrations arrive after their process has died (`LateRegistrations`).
    var delaysRegistrations = false
    /// Whether the transactional topic is compacted, with a unique key per record.
    var compactsTransactions = false
    /// Whether power failures are biased towards moments when a node is syncing.
    var cutsWhileSyncing = false
    /// Whether there is a topic with size- or time-based retention.
    var expires = false

    /// The virtual ms within which the other brokers join the first; 0 if all are up from the
    /// start. If nonzero, the replication factor of internal topics is not configured.
    var joinMs: Int64 = 0

    init() {}

    /// Derives a random plan from the seed.
    init(seed: UInt64, topology: Topology, minInSync: Int) {
        let draws = Draws(seed: seed ^ 0x0C4A_46E5)
        func drawn<T>(_ values: T...) -> T { values[Int(draws.draw(0...Int64(values.count - 1)))] }
        let more = Draws(seed: seed ^ 0xF1A5_4CA7)
        cutsWhileSyncing = more.chance(50)
        if topology.nodes.count > 1, more.chance(50) { relayMs = 4000 }
        compactsTransactions = more.chance(40)
        if topology.nodes.count > 1, more.chance(40) { lateProposalMs = 5000 }
        if topology.controllers.count > 2, more.chance(30) { splitVoteMs = 8000 }
        if more.chance(20) { lostCheckpointMs = 8000 }
        delaysRegistrations = topology.nodes.count > 1 && more.chance(15)
        let joins = Draws(seed: seed ^ 0x701E_D1A7)
        if topology.brokers.count > 1, joins.chance(20) { joinMs = joins.draw(500...10_000) }
        // For 30% of the seeds, choose none of the changes below.
        if draws.chance(30) { return }
        directories = drawn(1, 1, 2, 3)
        driftPermille = drawn(0, 0, 1, 100)
        configMs = drawn(0, 2000, 5000)
        expires = drawn(false, true)
        if directories > 1 { moveMs = drawn(0, 2000, 4000) }
        guard topology.nodes.count > 1 else { return }
        reassignMs = drawn(0, 2500, 6000)
        hasDynamicVoters = drawn(false, true, true)
        firstVoters = topology.controllers.count
        if hasDynamicVoters {
            firstVoters = drawn(1, firstVoters, firstVoters)
            autoJoins = draws.chance(25)
            if topology.controllers.count > 1 { voterMs = drawn(2000, 5000) }
        }
        // Wipe disks only if `min.insync.replicas` is above 1, so that no acknowledged record
        // depends on the wiped replica alone.
        if minInSync > 1 { wipeMs = drawn(0, 4000, 10_000) }
    }

    /// A one-line description of the plan.
    var summary: String {
        var parts: [String] = []
        func add(_ text: String, _ isPresent: Bool) { if isPresent { parts.append(text) } }
        add("\(directories) directories", directories > 1)
        add("drift \(driftPermille)", driftPermille > 0)
        add("\(firstVoters) dynamic voters", hasDynamicVoters)
        add("auto join", autoJoins)
        add("voters \(voterMs) ms", voterMs > 0)
        add("wipe \(wipeMs) ms", wipeMs > 0)
        add("reassign \(reassignMs) ms", reassignMs > 0)
        add("configs \(configMs) ms", configMs > 0)
        add("moves \(moveMs) ms", moveMs > 0)
        add("expires", expires)
        add("compacts transactions", compactsTransactions)
        add("power cuts while syncing", cutsWhileSyncing)
        add("relays \(relayMs) ms", relayMs > 0)
        add("late proposals \(lateProposalMs) ms", lateProposalMs > 0)
        add("split votes \(splitVoteMs) ms", splitVoteMs > 0)
        add("lost recovery points \(lostCheckpointMs) ms", lostCheckpointMs > 0)
        add("late registrations", delaysRegistrations)
        add("brokers join in \(joinMs) ms", joinMs > 0)
        return parts.isEmpty ? "" : "; " + parts.joined(separator: ", ")
    }
}
