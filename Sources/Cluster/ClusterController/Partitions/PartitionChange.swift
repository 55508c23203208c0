import KafkaProtocol
import KafkaWire

/// Builds the record that moves one partition to a target state: its leader, ISR, ELR and replicas.
///
/// Set the target values, then call `record()`. The rules are those of KIP-966 (eligible leader
/// replicas), KIP-455 (reassignment) and KIP-841.
struct PartitionChange {
    /// The kind of leader election.
    enum Election: Equatable {
        /// Elects the preferred leader if it is in sync.
        case preferred
        /// Keeps the current leader if possible, or else elects any in-sync replica.
        case online
        /// Like `online`, but falls back to an out-of-sync replica, losing the records that it
        /// lacks. If the replicas report their logs, `LogComparison` chooses it later.
        case unclean
        /// Elects the replica that `LogComparison` has chosen.
        case compared(Int32, isUnclean: Bool)
    }

    let partition: PartitionImage
    /// The lists of `partition`.
    private let current: ReplicaArrays
    let topicID: KafkaUUID
    let rules: ElectionRules
    /// The topic's `min.insync.replicas`, at most its number of replicas.
    let minISR: Int

    /// The election type. It defaults to what the topic's configs allow, and is overridden for
    /// changes that must be clean or that a user requests.
    var election = Election.online
    var isr: [Int32]
    var replicas: [Int32]
    var removing: [Int32]
    var adding: [Int32]
    var isRecovering: Bool
    /// Replicas that lost their unflushed data: they must not be eligible leaders.
    var uncleanShutdown: [Int32] = []
    /// A replica that restarts empty because its directory was lost. It is not elected as the last
    /// known leader while another replica may have the records.
    var emptyReplica: Int32?
    /// Whether a replica that the reassignment keeps has just been found intact.
    var isVerified = false
    /// Directories that differ from the recorded ones, by broker.
    var directories: [Int32: KafkaUUID] = [:]
    private var elr: [Int32]

    init(of partition: PartitionImage, topicID: KafkaUUID, rules: ElectionRules, minISR: Int) {
        self.partition = partition
        current = partition.lists.arrays
        self.topicID = topicID
        self.rules = rules
        self.minISR = minISR
        isr = current.isr
        replicas = current.replicas
        removing = current.removing
        adding = current.adding
        isRecovering = partition.isRecovering
        elr = current.eligible
    }

    /// Reassigns the partition to `requested`, the preferred leader first. This replaces any
    /// reassignment in progress, so a replica being removed may stay and one being added may be
    /// removed.
    mutating func reassign(to requested: [Int32]) {
        election = .online
        removing = current.replicas.filter { !requested.contains($0) }.sorted()
        adding = requested.filter {
            !current.replicas.contains($0) || current.adding.contains($0)
        }.sorted()
        replicas = requested + removing
    }

    /// Removes `brokers` from the ISR. Without eligible leader replicas the ISR never becomes
    /// empty, and the member that stays is the leader, which has the most records.
    mutating func removeFromISR(_ brokers: Set<Int32>) {
        let members = isr
        isr.removeAll(where: brokers.contains)
        guard isr.isEmpty, members.count > 1, !rules.options.eligibleLeaderReplicas else { return }
        isr = [members.contains(partition.leader) ? partition.leader : members[0]]
    }

    /// Returns the change record, or `nil` if nothing changes.
    func record() -> PartitionChangeRecord? {
        var work = self
        return work.build()
    }

    private mutating func build() -> PartitionChangeRecord? {
        var record = PartitionChangeRecord()
        record.topicID = topicID
        record.partitionID = partition.id
        completeReassignment()
        computeEligibleLeaders()
        elect(&record)
        bumpEpochIfReplicasLeft(&record)
        recordEligibleLeaders(&record)
        if record.isr == nil, isr != current.isr,
            !isr.isEmpty || rules.options.eligibleLeaderReplicas
        {
            record.isr = isr
        }
        bumpEpochIfISRShrank(&record)
        recordLastLeader(&record)
        recordAssignment(&record)
        if isRecovering != partition.isRecovering {
            record.leaderRecoveryState = isRecovering ? 1 : 0
        }
        return record.changesNothing ? nil : record
    }

    /// Completes a reassignment once every new replica is in sync. One that reduces the replication
    /// factor waits until all remaining replicas are in sync, so that the ISR does not end up
    /// smaller than before. A new replica has checked every batch that it copied; without one, a
    /// remaining replica must be verified, or the last intact copy might be removed.
    private mutating func completeReassignment() {
        guard !adding.isEmpty || !removing.isEmpty else { return }
        let target = replicas.filter { !removing.contains($0) }
        let newISR = isr.filter { !removing.contains($0) }
        guard !target.isEmpty, !newISR.isEmpty, adding.allSatisfy(newISR.contains) else { return }
        if adding.count < removing.count, !target.allSatisfy(newISR.contains) { return }
        if adding.isEmpty, !isVerified, rules.verifier(among: target) != nil { return }
        sometimes(.reassignmentCompleted)
        isr = newISR
        replicas = target
        removing = []
        adding = []
    }

    /// Computes the ELR. A replica that leaves an ISR below the minimum stays eligible, unless it
    /// is also removed from the replicas: it would be empty if it were added again.
    private mutating func computeEligibleLeaders() {
        guard rules.options.eligibleLeaderReplicas else { return }
        guard isr.count < minISR else {
            elr = []
            return
        }
        sometimes(.eligibleLeadersKept)
        // An earlier release may have left an ELR beside an ISR that committed records.
        if current.isr.count >= minISR { elr = [] }
        let candidates = elr + current.isr.filter { !elr.contains($0) }
        elr = candidates.filter {
            !isr.contains($0) && !uncleanShutdown.contains($0) && replicas.contains($0)
        }.sorted()
    }
}

extension PartitionChange {
    private mutating func elect(_ record: inout PartitionChangeRecord) {
        let (leader, isUnclean) = electedLeader()
        guard leader != partition.leader else { return }
        if elr.contains(leader) {
            sometimes(.eligibleLeaderElected)
            isr = [leader]
            // A leader that suffices as the ISR commits records that the others lack.
            elr.removeAll { $0 == leader || minISR <= 1 }
        }
        record.leader = leader
        if isUnclean {
            // After an unclean election, the ISR is only the new leader, and records that it lacks
            // are lost.
            record.isr = [leader]
            if !partition.isRecovering { record.leaderRecoveryState = 1 }
        }
    }

    private func electedLeader() -> (leader: Int32, isUnclean: Bool) {
        if case .compared(let leader, let isUnclean) = election { return (leader, isUnclean) }
        if election == .preferred, let first = replicas.first, isValidLeader(first) {
            sometimes(.preferredLeaderElected, when: first != partition.leader)
            return (first, false)
        }
        if isValidLeader(partition.leader) { return (partition.leader, false) }
        let trusted = replicas.first { isValidLeader($0) && !rules.avoided.contains($0) }
        if let next = trusted ?? replicas.first(where: isValidLeader) { return (next, false) }
        if let last = electableLastLeader { return (last, true) }
        let mayLose =
            (election == .unclean && !expectsReports) || PlantedBug.uncleanElection.isPlanted
        if mayLose, let any = replicas.first(where: isAcceptable) {
            return (any, true)
        }
        sometimes(.partitionLeaderless)
        return (PartitionImage.noLeader, false)
    }

    private func isAcceptable(_ replica: Int32) -> Bool { rules.mayLead(replica, partition) }

    private var expectsReports: Bool {
        replicas.count > 1 && replicas.contains { isAcceptable($0) && rules.reportsLogs($0) }
    }

    /// Returns whether a replica may have lost records since it last had all committed ones.
    private func needsComparison(_ replica: Int32) -> Bool {
        let isInSync = partition.leader != PartitionImage.noLeader && isr.contains(replica)
        return !isInSync && replicas.count > 1 && rules.restart(of: replica).contains(.crashed)
    }

    /// Returns whether a replica can be elected cleanly: it is in the ISR or, if the ISR is empty,
    /// in the ELR; its broker may lead; and its log directory is online.
    private func isValidLeader(_ replica: Int32) -> Bool {
        (isr.contains(replica) || (isr.isEmpty && elr.contains(replica)))
            && isAcceptable(replica) && !needsComparison(replica)
    }

    /// The last known leader, if it is available again and both the ISR and the ELR are empty.
    private var electableLastLeader: Int32? {
        guard rules.options.eligibleLeaderReplicas, elr.isEmpty, isr.isEmpty,
            current.lastKnown.count == 1, !isLastLeaderEmpty,
            !needsComparison(current.lastKnown[0]),
            replicas.contains(current.lastKnown[0]), isAcceptable(current.lastKnown[0])
        else { return nil }
        return current.lastKnown[0]
    }

    private var isLastLeaderEmpty: Bool {
        guard let emptyReplica, replicas.count > 1 else { return false }
        return current.lastKnown == [emptyReplica]
    }

    private func bumpEpochIfReplicasLeft(_ record: inout PartitionChangeRecord) {
        guard record.leader == PartitionImage.noLeaderChange else { return }
        if !current.replicas.allSatisfy(replicas.contains) {
            sometimes(.leaderEpochBumped)
            record.leader = partition.leader
        }
    }

    private func bumpEpochIfISRShrank(_ record: inout PartitionChangeRecord) {
        guard rules.options.version.bumpsLeaderEpochOnShrink,
            record.leader == PartitionImage.noLeaderChange, let isr = record.isr
        else { return }
        if !current.isr.allSatisfy(isr.contains) { record.leader = partition.leader }
    }

    private mutating func recordEligibleLeaders(_ record: inout PartitionChangeRecord) {
        // Clear the ELR if it is disabled, or if an unclean election has set the ISR, after which
        // no other replica is known to have the committed records.
        if record.isr != nil || !rules.options.eligibleLeaderReplicas { elr = [] }
        if elr != current.eligible { record.eligibleLeaderReplicas = elr }
    }

    private func recordLastLeader(_ record: inout PartitionChangeRecord) {
        guard rules.options.eligibleLeaderReplicas else { return }
        if record.leader == PartitionImage.noLeader, current.lastKnown.isEmpty {
            record.lastKnownElr = [partition.leader]
        } else if record.leader >= 0 || isLastLeaderEmpty, !current.lastKnown.isEmpty {
            record.lastKnownElr = []
        }
    }

    private func recordAssignment(_ record: inout PartitionChangeRecord) {
        if !replicas.isEmpty {
            if rules.options.version.supportsDirectories {
                let requested = replicas.map { broker in
                    directories[broker] ?? partition.directory(of: broker)
                        ?? rules.defaultDirectory(of: broker)
                }
                if requested != current.directories { record.directories = requested }
            }
            if replicas != current.replicas { record.replicas = replicas }
        }
        if removing != current.removing { record.removingReplicas = removing }
        if adding != current.adding { record.addingReplicas = adding }
    }
}

extension PartitionChangeRecord {
    /// Whether replay of this record would raise the partition epoch and do nothing else.
    var changesNothing: Bool {
        isr == nil && eligibleLeaderReplicas == nil && lastKnownElr == nil
            && leader == PartitionImage.noLeaderChange && replicas == nil
            && removingReplicas == nil && addingReplicas == nil && leaderRecoveryState == -1
            && directories == nil
    }
}
