import KafkaWire
import LogStorage

/// A member's epoch, vote and leader. Each change is in `quorum-state` before it takes effect.
///
/// The epoch never decreases, and has at most one vote and one leader. Peers supply the values,
/// so a change that would break these rules throws instead of trapping, and stores nothing.
/// The `controls` parameters select the file's format.
struct ElectionState {
    private let directory: String
    private let fileSystem: any FileSystem
    /// The contents of `quorum-state`.
    private(set) var stored: QuorumState
    /// Whether the file was damaged at startup, so that the last epoch and vote are unknown.
    let wasDamaged: Bool
    /// The endpoint of the epoch's leader, once known.
    private(set) var leaderEndpoint: QuorumEndpoint?

    /// Reads the state from a metadata log's directory.
    init(in directory: String, _ fileSystem: any FileSystem) throws(QuorumError) {
        self.directory = directory
        self.fileSystem = fileSystem
        let state = try QuorumState.read(in: directory, fileSystem)
        stored = state ?? QuorumState()
        wasDamaged = state == nil
    }

    /// Enters `epoch`, or stays in it, without a reachable leader.
    mutating func detach(in epoch: LeaderEpoch, _ controls: ControlHistory) throws(QuorumError) {
        try persist(state(in: epoch), controls)
        leaderEndpoint = nil
    }

    /// Votes for `candidate`. A candidate starts a new epoch by voting for itself.
    mutating func vote(
        for candidate: MemberKey, in epoch: LeaderEpoch, _ controls: ControlHistory
    ) throws(QuorumError) {
        var next = state(in: epoch)
        next.votedID = candidate.id.rawValue
        next.votedDirectoryID = candidate.directoryID
        try persist(next, controls)
        leaderEndpoint = nil
    }

    /// Accepts another member as the leader of `epoch`.
    mutating func follow(
        _ leader: BrokerID, at endpoint: QuorumEndpoint, in epoch: LeaderEpoch,
        _ controls: ControlHistory
    ) throws(QuorumError) {
        var next = state(in: epoch)
        next.leaderID = leader.rawValue
        try persist(next, controls)
        leaderEndpoint = endpoint
    }

    /// Records that this member has won the current epoch.
    mutating func lead(
        as own: BrokerID, at endpoint: QuorumEndpoint?, _ controls: ControlHistory
    ) throws(QuorumError) {
        try persist(QuorumState(leaderID: own.rawValue, leaderEpoch: stored.leaderEpoch), controls)
        leaderEndpoint = endpoint
    }

    /// Records the endpoint of this member, which the epoch still names as its leader.
    mutating func resign(at endpoint: QuorumEndpoint?) { leaderEndpoint = endpoint }

    /// Treats the leader as unreachable, until a response names its endpoint again.
    mutating func forgetLeaderEndpoint() { leaderEndpoint = nil }

    /// Returns the state to change for `epoch`. The current epoch keeps its leader and its vote.
    private func state(in epoch: LeaderEpoch) -> QuorumState {
        epoch.rawValue == stored.leaderEpoch ? stored : QuorumState(leaderEpoch: epoch.rawValue)
    }

    private mutating func persist(
        _ next: QuorumState, _ controls: ControlHistory
    ) throws(QuorumError) {
        var next = next
        next.dataVersion = controls.isReconfigurable ? 1 : 0
        if next.dataVersion == 0 { next.votedDirectoryID = .zero }
        next.currentVoters = next.dataVersion == 0 ? controls.voters.ids.map(\.rawValue) : []
        guard next != stored else { return }
        guard allows(next) else {
            throw .corrupt(
                "\(directory)/\(QuorumState.fileName)",
                "the new state \(next.text) contradicts the stored state \(stored.text)")
        }
        if !PlantedBug.unpersistedVote.isPlanted { try next.write(in: directory, fileSystem) }
        stored = next
    }

    private func allows(_ next: QuorumState) -> Bool {
        if next.leaderEpoch != stored.leaderEpoch { return next.leaderEpoch > stored.leaderEpoch }
        if stored.leader != nil {
            return next.leader == stored.leader && next.votedID == stored.votedID
        }
        // A new leader does not store its vote for itself.
        return stored.voted == nil || next.votedID == stored.votedID
            || next.leaderID == stored.votedID || PlantedBug.doubleVote.isPlanted
    }
}
