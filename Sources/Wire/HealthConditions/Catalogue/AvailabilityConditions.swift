extension Condition {
    /// The conditions of the metadata quorum, brokers and replicas.
    static let availability: [Condition] = [
        Condition(
            "quorum-lost", .critical,
            "no active controller, because a majority of the voters is unavailable",
            effect: "leaders are not elected, failed brokers are not fenced, and topics, "
                + "configs and ACLs cannot change",
            remedy: "start the controllers that are down, with their existing data directories; "
                + "if they are running, check their logs for network, certificate and "
                + "authentication errors, and for slow disks. If most of their disks are lost, "
                + "see martlet metadata-quorum recover",
            manual: "operations/quorum-recovery.md#a-lost-majority",
            .fault(
                events: ["majority-lost"],
                metric: "kafka_controller_kafkacontroller_activecontrollercount",
                alerts: [
                    Alert(
                        "KafkaNoActiveController",
                        "sum(kafka_controller_kafkacontroller_activecontrollercount) != 1",
                        for: "1m",
                        summary: "{{ $value }} active controllers; expected exactly one")
                ])),
        Condition(
            "controller-unreachable", .critical,
            "a broker that cannot reach the active controller",
            effect: "it serves outdated metadata, and is fenced when its session expires",
            remedy: "check its log for network, certificate and authentication errors on the "
                + "controller listener",
            manual: "operations/network-faults.md#a-broker-is-isolated",
            .fault(
                events: ["broker-isolated"], metric: "martlet_controller_reachable",
                alerts: [
                    Alert(
                        "KafkaControllerUnreachable",
                        "martlet_controller_reachable == 0",
                        for: "1m",
                        summary: "{{ $labels.instance }} has no contact with an active "
                            + "controller"),
                    Alert(
                        "KafkaBrokerIsolated", in: .selfHealing,
                        "martlet_broker_isolated > 0",
                        for: "1m", severity: .warning,
                        summary: "{{ $labels.instance }} has outdated metadata, and closes "
                            + "client connections"),
                ])),
        Condition(
            "broker-away", .critical, "a broker that is registered but fenced",
            effect: "its partitions have one replica fewer, and another leader if one is in sync",
            remedy: "restart the node or, if it is running, check its network path to the "
                + "controller; if it is permanently lost, move its replicas and unregister it",
            manual: "operations/running-a-cluster.md#when-a-node-dies",
            .fault(
                events: ["broker-fenced"],
                metric: "kafka_controller_kafkacontroller_fencedbrokercount",
                alerts: [
                    Alert(
                        "KafkaNodeDown",
                        "up{job=\"martlet\"} == 0",
                        for: "1m",
                        summary: "{{ $labels.instance }} is not responding"),
                    Alert(
                        "KafkaBrokerFenced",
                        "max(kafka_controller_kafkacontroller_fencedbrokercount) > 0",
                        for: "5m", severity: .warning,
                        summary: "{{ $value }} brokers are fenced"),
                ])),
        Condition(
            "advertised-address", .critical,
            "an advertised address that does not resolve, refuses connections or belongs to "
                + "another node",
            effect: "clients cannot reach the partitions that it leads",
            remedy: "set the broker's advertised.listeners to an address at which clients can "
                + "reach it, and restart it",
            manual: "operations/running-a-cluster.md#the-first-start", .advice),
        Condition(
            "broker-unresponsive", .critical,
            "a broker that accepts connections but does not serve them, as without file "
                + "descriptors",
            effect: "new clients cannot reach the partitions that it leads",
            remedy: "search the broker's log for 'file descriptors', 'rejected a connection' and "
                + "'max.connections', then stop the client that leaks connections or raise the "
                + "named limit; if it logs none of them, check whether another program or a proxy "
                + "has that address",
            manual: "operations/stalls.md#no-file-descriptors", .advice),
        Condition(
            "no-leader", .critical, "a partition without a leader",
            effect: "clients cannot produce to or consume from them",
            remedy: "start the brokers that hold their replicas, which martlet topics "
                + "--describe --unavailable-partitions lists. Only if no replica is proven "
                + "complete, consider an UNCLEAN election, which may lose records",
            manual: "operations/outages.md#why-a-partition-waits",
            .fault(
                events: ["broker-fenced", "election-waiting"],
                metric: "kafka_controller_kafkacontroller_offlinepartitionscount",
                alerts: [
                    Alert(
                        "KafkaOfflinePartitions",
                        "max(kafka_controller_kafkacontroller_offlinepartitionscount) > 0",
                        for: "10s",
                        summary: "{{ $value }} partitions have no leader"),
                    Alert(
                        "KafkaElectionWaits", in: .selfHealing,
                        "martlet_elections_waiting > 0",
                        for: "1m", severity: .warning,
                        summary: "{{ $value }} partitions wait for an election: {{ "
                            + "$labels.reason }}"),
                ])),
        Condition(
            "under-min-isr", .critical,
            "a partition with fewer in-sync replicas than `min.insync.replicas`",
            effect: "writes with acks=all are rejected (NOT_ENOUGH_REPLICAS)",
            remedy: "start the brokers with the missing replicas, or fix the fault that keeps "
                + "them out of sync",
            manual: "operations/running-a-cluster.md#when-a-node-dies",
            .fault(
                events: ["isr-shrank"],
                metric: "kafka_server_replicamanager_underminisrpartitioncount",
                alerts: [
                    Alert(
                        "KafkaUnderMinISR",
                        "sum by (instance) "
                            + "(kafka_server_replicamanager_underminisrpartitioncount) > 0",
                        for: "1m",
                        summary: "{{ $value }} partitions led by {{ $labels.instance }} reject "
                            + "writes with acks=all")
                ])),
        Condition(
            "out-of-sync", .warning,
            "a replica that stays out of sync, or a leader that its followers cannot fetch from",
            effect: "these partitions have fewer in-sync replicas; below min.insync.replicas, "
                + "writes with acks=all are rejected",
            remedy: "start the follower, or check its log for the reason why it does not "
                + "replicate; martlet topics --describe --under-replicated-partitions shows "
                + "which replicas are missing",
            manual: "operations/stalls.md#slow-brokers",
            .fault(
                events: ["isr-shrank"],
                metric: "kafka_server_replicamanager_underreplicatedpartitions",
                alerts: [
                    Alert(
                        "KafkaUnderReplicatedPartitions",
                        "sum by (instance) "
                            + "(kafka_server_replicamanager_underreplicatedpartitions) > 0",
                        for: "5m",
                        summary: "{{ $value }} partitions led by {{ $labels.instance }} are "
                            + "under-replicated"),
                    Alert(
                        "KafkaReplicationFails",
                        "count by (leader) (martlet_replica_fetch_failing) > 0",
                        for: "2m",
                        summary: "{{ $value }} brokers cannot replicate from broker {{ "
                            + "$labels.leader }}"),
                ])),
        Condition(
            "isr-flaps", .warning, "followers that keep leaving the ISR",
            effect: "writes with acks=all wait for these followers each time that they fall "
                + "behind",
            remedy: "check the disks and the network of the replicas that the leader's log "
                + "names, which are too slow for replica.lag.time.max.ms",
            manual: "operations/stalls.md#slow-brokers",
            .trend(
                events: ["isr-shrank"], metric: "kafka_server_replicamanager_isrshrinks_total",
                alerts: [
                    Alert(
                        "KafkaISRFlaps",
                        "sum by (instance) "
                            + "(increase(kafka_server_replicamanager_isrshrinks_total[5m])) > 0",
                        for: "15m",
                        summary: "Followers keep leaving the ISR of partitions led by {{ "
                            + "$labels.instance }}")
                ])),
        Condition(
            "min-insync-replicas", .warning,
            "a topic whose `min.insync.replicas` exceeds its replication factor",
            effect: "the broker lowers the minimum to the number of replicas, so writes with "
                + "acks=all are accepted with fewer copies than configured, and fail as soon as "
                + "one replica is unavailable",
            remedy: "lower min.insync.replicas, or increase the replication factor",
            manual: "operations/running-a-cluster.md#sizing", .advice),
        Condition(
            "one-replica", .warning,
            "a topic with a single replica in a multi-broker cluster, including "
                + "`__consumer_offsets` and `__transaction_state`",
            effect: "while one broker is down, its partitions are unavailable; if its disk "
                + "fails, their records are lost",
            remedy: "increase the replication factor",
            manual: "operations/running-a-cluster.md#sizing", .advice),
        Condition(
            "unclean-elections", .warning,
            "unclean leader election is enabled, so acknowledged records can be lost",
            effect: "if no in-sync replica is available, an out-of-sync replica becomes leader "
                + "and acknowledged records are lost",
            remedy: "disable it, and trigger unclean elections manually when necessary",
            manual: "operations/outages.md#when-a-leader-is-elected", .advice),
        Condition(
            "elected-unclean", .warning, "an unclean leader election in the last five minutes",
            effect: "the new leader may lack acknowledged records",
            remedy: "look for records that the other replicas have set aside, and disable "
                + "unclean.leader.election.enable unless an operator requested the election",
            manual: "operations/damage.md#records-that-were-set-aside",
            .trend(
                events: ["unclean-election"],
                metric: "kafka_controller_controllerstats_uncleanleaderelections_total",
                alerts: [
                    Alert(
                        "KafkaUncleanElection",
                        "max(increase("
                            + "kafka_controller_controllerstats_uncleanleaderelections_total[5m])) "
                            + "> 0",
                        summary: "An unclean leader election may have lost acknowledged records")
                ])),
        Condition(
            "even-voters", .warning, "an even number of voters in the metadata quorum",
            effect: "the extra voter adds risk but no fault tolerance",
            remedy: "add or remove one voter",
            manual: "operations/running-a-cluster.md#adding-a-controller", .advice),
        Condition(
            "voter-away", .warning,
            "a voter of the metadata quorum that is unreachable, or whose disk was replaced",
            effect: "the quorum tolerates one failure fewer",
            remedy: "restart the controller; if its disk was replaced, remove the old voter and "
                + "add the new one",
            manual: "operations/running-a-cluster.md#replacing-a-disk-or-a-node",
            .threshold(
                metric: "martlet_quorum_silent_voters",
                alerts: [
                    Alert(
                        "KafkaVoterSilent",
                        "martlet_quorum_silent_voters > 0",
                        for: "2m",
                        summary: "{{ $value }} voters do not fetch from the active controller")
                ])),
    ]
}
