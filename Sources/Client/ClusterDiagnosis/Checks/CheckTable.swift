import HealthConditions

extension Check {
    /// All checks, in the order of their conditions.
    static let all: [Check] = {
        let checks = availability + GaugeCheck.all.map(\.check) + operation
        return Condition.all.flatMap { condition in checks.filter { $0.name == condition.id } }
    }()

    private static let availability: [Check] = [
        Check("quorum-lost") { $0.lostQuorum() },
        Check("controller-unreachable") { $0.isolatedBrokers() },
        Check("broker-away") { $0.fencedBrokers() },
        Check("advertised-address") { $0.wrongAddresses() },
        Check("broker-unresponsive") { $0.unresponsiveBrokers() },
        Check("no-leader") { $0.leaderlessPartitions() },
        Check("under-min-isr", needs: .settings) { $0.partitionsUnderMinISR() },
        Check("out-of-sync") { $0.laggingReplicas() },
        Check("min-insync-replicas", needs: .settings) { $0.unreachableMinISR() },
        Check("one-replica") { $0.singleReplicas() },
        Check("unclean-elections", needs: .settings) { $0.uncleanElections() },
        Check("even-voters", needs: .quorum) { $0.evenVoters() },
        Check("voter-away", needs: .quorum) { $0.unreachableVoters() },
        Check("directory-failed", needs: .directories) { $0.failedDirectories() },
    ]

    private static let operation: [Check] = [
        Check("disk-nearly-full", needs: .directories) { $0.fullDisks() },
        Check("upload-lag", needs: .settings) { $0.laggingUploads() },
        Check("recovery-point", needs: .settings) { $0.overdueRecoveryPoint() },
        Check("remote-store", needs: .settings) { $0.unusableStores() },
        Check("remote-read", needs: .metrics) { $0.failingRemoteReads() },
        Check("link-stopped", needs: .settings) { $0.stoppedLinks() },
        Check("link-lag", needs: .settings) { $0.laggingLinks() },
        Check("link-failing", needs: .settings) { $0.failingLinks() },
        Check("link-incomplete", needs: .settings) { $0.incompleteLinks() },
        Check("table-stopped", needs: .groups) { $0.tables(thatAre: .stopped) },
        Check("table-failing", needs: .groups) { $0.tables(thatAre: .failing) },
        Check("table-silent", needs: .groups) { $0.silentTables() },
        Check("table-bad-records", needs: .groups) { $0.tablesWithBadRecords() },
        Check("table-lag", needs: .groups) { $0.laggingTables() },
        Check("table-connector", needs: .connect) { $0.tablesWithoutConnectors() },
        Check("table-doubt", needs: .groups) { $0.doubtfulTables() },
        Check("table-retention", needs: .groups) { $0.tablesLosingRecords() },
        Check("worker-unreachable", needs: .connect) { $0.unreachableWorkers() },
        Check("worker-unhealthy", needs: .connect) { $0.unhealthyWorkers() },
        Check("connector-failed", needs: .connect) { $0.failedConnectors() },
        Check("task-failed", needs: .connect) { $0.failedTasks() },
        Check("task-stalled", needs: .connect) { $0.stalledTasks() },
        Check("connector-retrying", needs: .connect) { $0.retryingConnectors() },
        Check("task-retrying", needs: .connect) { $0.retryingTasks() },
        Check("task-restarts", needs: .connect) { $0.restartingTasks() },
        Check("jvm-restarts", needs: .connect) { $0.restartingJVMs() },
        Check("shared-disk", needs: .metrics) { $0.sharedDisks() },
        Check("file-descriptors", needs: .metrics) { $0.scarceFileDescriptors() },
        Check("clocks-apart", needs: .metrics) { $0.clockSkew() },
        Check("cleaner", needs: .metrics) { $0.idleCleaners() },
        Check("ignored-setting", needs: .settings) { $0.ignoredSettings() },
        Check("open-listener", needs: .settings) { $0.openListeners() },
        Check("certificate", needs: .certificates) {
            $0.expiringCertificates() + $0.rejectedCertificates()
        },
        Check("thread-stalled", needs: .metrics) { $0.stalledThreads() },
        Check("many-items", needs: .metrics) { $0.manyItems() },
        Check("leader-skew") { $0.leaderSkew() },
        Check("byte-skew", needs: .directories) { $0.byteSkew() },
        Check("hot-partition", needs: .offsets) { $0.hotPartitions() },
        Check("balancer-blocked", needs: .settings) { $0.blockedBalancer() },
        Check("balancer-problem", needs: .settings) { $0.balancerProblems() },
        Check("balancer-paused", needs: .settings) { $0.pausedBalancer() },
        Check("balancer-advice", needs: .settings) { $0.proposedMoves() },
        Check("marked-broker", needs: .settings) { $0.undrainedMarkedBrokers() },
        Check("never-commits", needs: .groups) { $0.groupsWithoutCommits() },
        Check("lag-grows", needs: .groups) { $0.growingLags() },
        Check("losing-records", needs: .groups) { $0.groupsLosingRecords() },
        Check("offset-out-of-range", needs: .groups) { $0.offsetsOutOfRange() },
        Check("blocked-key", needs: .groups) { $0.blockedQueues() },
        Check("dead-letter-topic", needs: .groups) { $0.unusableDeadLetterTopics() },
        Check("delay-near-retention", needs: .groups) { $0.delaysNearRetention() },
        Check("hanging-transaction", needs: .transactions) { $0.hangingTransactions() },
    ]
}
