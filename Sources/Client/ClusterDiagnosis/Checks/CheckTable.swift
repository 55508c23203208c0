extension Check {
    /// All checks, in the order of the output.
    static let all = availability + GaugeCheck.all.map(\.check) + operation

    private static let availability: [Check] = [
        Check(
            "quorum-lost", "no active controller, because a majority of the voters is unavailable"
        ) { $0.lostQuorum() },
        Check(
            "controller-unreachable", "a broker that cannot reach the active controller"
        ) { $0.isolatedBrokers() },
        Check(
            "broker-away", "a broker that is registered but fenced"
        ) { $0.fencedBrokers() },
        Check(
            "advertised-address",
            "an advertised address that does not resolve, refuses connections or belongs to "
                + "another node"
        ) { $0.wrongAddresses() },
        Check(
            "broker-unresponsive",
            "a broker that accepts connections but does not serve them, as without file descriptors"
        ) { $0.unresponsiveBrokers() },
        Check("no-leader", "a partition without a leader") { $0.leaderlessPartitions() },
        Check(
            "out-of-sync",
            "a replica that stays out of sync, or a leader that its followers cannot fetch from"
        ) { $0.laggingReplicas() },
        Check(
            "min-insync-replicas",
            "a topic whose `min.insync.replicas` exceeds its replication factor"
        ) { $0.unreachableMinISR() },
        Check(
            "one-replica",
            "a topic with a single replica in a multi-broker cluster, including "
                + "`__consumer_offsets` and `__transaction_state`"
        ) { $0.singleReplicas() },
        Check(
            "unclean-elections",
            "unclean leader election is enabled, so acknowledged records can be lost",
            needs: .settings
        ) { $0.uncleanElections() },
        Check("even-voters", "an even number of voters in the metadata quorum", needs: .quorum) {
            $0.evenVoters()
        },
        Check("voter-away", "a voter of the metadata quorum that is unreachable", needs: .quorum) {
            $0.unreachableVoters()
        },
        Check(
            "directory-failed", "a log directory that has failed", needs: .directories
        ) { $0.failedDirectories() },
    ]

    private static let operation: [Check] = [
        Check(
            "disk-nearly-full", "a log directory whose disk has less than 10% free space",
            needs: .directories
        ) { $0.fullDisks() },
        Check(
            "upload-lag", "a tiered partition whose uploads are overdue by five minutes or more",
            needs: .settings
        ) { $0.laggingUploads() },
        Check(
            "recovery-point", "a recovery point that is older than two intervals and five minutes",
            needs: .settings
        ) { $0.overdueRecoveryPoint() },
        Check(
            "remote-store", "a leader whose remote store lacks objects or cannot be used",
            needs: .settings
        ) { $0.unusableStores() },
        Check(
            "link-stopped", "a linked partition that is not copied until an operator acts",
            needs: .settings
        ) { $0.stoppedLinks() },
        Check(
            "link-lag", "a linked topic that is five minutes or more behind its source",
            needs: .settings
        ) { $0.laggingLinks() },
        Check(
            "link-failing",
            "a link that cannot reach or copy something, or whose source accepts records after a "
                + "promotion",
            needs: .settings
        ) { $0.failingLinks() },
        Check(
            "table-stopped", "a table that is not written until an operator acts", needs: .groups
        ) { $0.tables(thatAre: .stopped) },
        Check(
            "table-failing", "a table whose writer retries after an error", needs: .groups
        ) { $0.tables(thatAre: .failing) },
        Check(
            "table-silent", "a table without a writer's report in the last two minutes",
            needs: .groups
        ) { $0.silentTables() },
        Check(
            "table-retention", "a table whose next records will soon be deleted by retention",
            needs: .groups
        ) { $0.tablesLosingRecords() },
        Check(
            "shared-disk", "two log directories on one disk", needs: .metrics
        ) { $0.sharedDisks() },
        Check(
            "file-descriptors", "a node that is close to its file descriptor limit", needs: .metrics
        ) { $0.scarceFileDescriptors() },
        Check(
            "clocks-apart", "nodes whose clocks differ by more than a second", needs: .metrics
        ) { $0.clockSkew() },
        Check(
            "cleaner",
            "compaction that is disabled, stalled or behind, or has marked a log uncleanable",
            needs: .metrics
        ) { $0.idleCleaners() },
        Check(
            "ignored-setting", "a key in `server.properties` that is unknown",
            needs: .settings
        ) { $0.ignoredSettings() },
        Check(
            "open-listener", "a listener that is exposed to the network without TLS or SASL",
            needs: .settings
        ) { $0.openListeners() },
        Check(
            "certificate", "a certificate that expires within 30 days, or that is rejected",
            needs: .certificates
        ) { $0.expiringCertificates() + $0.rejectedCertificates() },
        Check("leader-skew", "a broker that leads far more partitions than the average") {
            $0.leaderSkew()
        },
        Check(
            "byte-skew", "a broker that stores far more data than the average", needs: .directories
        ) { $0.byteSkew() },
        Check(
            "hot-partition", "a partition that holds most of its topic's records", needs: .offsets
        ) { $0.hotPartitions() },
        Check(
            "never-commits", "a group that consumes but never commits offsets", needs: .groups
        ) { $0.groupsWithoutCommits() },
        Check(
            "lag-grows", "a group whose lag exceeds a minute and is growing", needs: .groups
        ) { $0.growingLags() },
        Check(
            "losing-records", "a group whose unread records will soon be deleted by retention",
            needs: .groups
        ) { $0.groupsLosingRecords() },
        Check(
            "offset-out-of-range", "a committed offset outside the log's range",
            needs: .groups
        ) { $0.offsetsOutOfRange() },
        Check(
            "blocked-key",
            "a record that keeps holding up its key or its partition in a share group",
            needs: .groups
        ) { $0.blockedQueues() },
        Check(
            "dead-letter-topic", "a share group whose dead-letter topic is missing or unusable",
            needs: .groups
        ) { $0.unusableDeadLetterTopics() },
        Check(
            "delay-near-retention",
            "a share group whose delays and retries can take 80% of a topic's retention",
            needs: .groups
        ) { $0.delaysNearRetention() },
        Check(
            "hanging-transaction", "an open transaction that no coordinator will complete",
            needs: .transactions
        ) { $0.hangingTransactions() },
    ]
}
