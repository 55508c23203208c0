extension Check {
    /// All checks, in the order of the output.
    static let all: [Check] = [
        Check(
            "broker-away", "a broker that is registered and not in service"
        ) { $0.absentBrokers() },
        Check(
            "advertised-address",
            "an advertised address that does not resolve, refuses connections or leads elsewhere"
        ) { $0.wrongAddresses() },
        Check("no-leader", "a partition without a leader") { $0.leaderlessPartitions() },
        Check(
            "out-of-sync", "a replica that is long out of sync and does not catch up"
        ) { $0.laggingReplicas() },
        Check(
            "min-insync-replicas", "a topic whose `min.insync.replicas` exceeds its replicas"
        ) { $0.minimumsOutOfReach() },
        Check(
            "one-replica",
            "a topic with one replica in a cluster, `__consumer_offsets` and "
                + "`__transaction_state` among them"
        ) { $0.singleReplicas() },
        Check(
            "unclean-elections", "leaders may be elected that lack acknowledged records",
            needs: .settings
        ) { $0.uncleanElections() },
        Check("even-voters", "an even number of voters", needs: .quorum) { $0.evenVoters() },
        Check("voter-away", "a voter that is away", needs: .quorum) { $0.absentVoters() },
        Check(
            "directory-failed", "a log directory that has failed", needs: .directories
        ) { $0.failedDirectories() },
        Check(
            "disk-nearly-full", "a log directory with less than a tenth of its disk free",
            needs: .directories
        ) { $0.fullDisks() },
        Check(
            "shared-disk", "two log directories on one disk", needs: .metrics
        ) { $0.sharedDisks() },
        Check(
            "file-descriptors", "a node with most of its file descriptors in use", needs: .metrics
        ) { $0.scarceDescriptors() },
        Check(
            "clocks-apart", "nodes whose clocks differ by more than a second", needs: .metrics
        ) { $0.differentClocks() },
        Check(
            "cleaner", "compaction that is off, stands, falls behind or has given up a log",
            needs: .metrics
        ) { $0.idleCleaners() },
        Check(
            "ignored-setting", "a key of `server.properties` that is not served", needs: .settings
        ) { $0.ignoredSettings() },
        Check(
            "open-listener", "a listener open to a network with neither TLS nor SASL",
            needs: .settings
        ) { $0.openListeners() },
        Check(
            "certificate", "a certificate that ends within 30 days", needs: .certificates
        ) { $0.endingCertificates() },
        Check("leader-skew", "a broker that leads far more than its share") { $0.leaderSkew() },
        Check(
            "byte-skew", "a broker that holds far more bytes than its share", needs: .directories
        ) { $0.byteSkew() },
        Check(
            "hot-partition", "a partition with most of its topic's records", needs: .offsets
        ) { $0.hotPartitions() },
        Check(
            "never-commits", "a group that reads and never commits", needs: .groups
        ) { $0.groupsWithoutCommits() },
        Check(
            "lag-grows", "a group that is over a minute behind and falls further", needs: .groups
        ) { $0.growingLags() },
        Check(
            "losing-records", "a group that will lose records to retention before it reads them",
            needs: .groups
        ) { $0.endangeredReaders() },
        Check(
            "offset-out-of-range", "a committed offset that the log does not have",
            needs: .groups
        ) { $0.offsetsOutOfRange() },
        Check(
            "hanging-transaction", "a transaction that no coordinator will end",
            needs: .transactions
        ) { $0.hangingTransactions() },
    ]
}
