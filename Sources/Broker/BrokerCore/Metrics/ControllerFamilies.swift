import BrokerMetrics
import ClusterController

/// The controller and the metadata quorum: `KafkaController`, `ControllerStats`, `raft-metrics`.
extension NodeMetrics {
    /// Returns the controller metrics. Every node reports the cluster-wide values, except for the
    /// active controller count.
    func controllerFamilies() -> [MetricFamily] {
        let topics = view.image.topics
        let brokers = view.image.brokers
        func gauge(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
            .gauge("controller", "KafkaController", name, help, value)
        }
        return [
            gauge(
                "ActiveControllerCount",
                "1 if this node is the active controller, otherwise 0. The sum over all "
                    + "nodes should be 1.",
                controller?.isActive == true ? 1 : 0),
            gauge(
                "OfflinePartitionsCount",
                "Number of partitions in the cluster that have no leader.",
                topics.leaders.leaderless),
            gauge(
                "PreferredReplicaImbalanceCount",
                "Number of partitions in the cluster whose leader is not the preferred replica.",
                topics.leaders.imbalanced),
            gauge("GlobalTopicCount", "Number of topics in the cluster.", topics.count),
            gauge(
                "GlobalPartitionCount", "Number of partitions in the cluster.",
                topics.partitionCount),
            gauge(
                "ActiveBrokerCount", "Number of registered brokers that are not fenced.",
                brokers.unfencedCount),
            gauge(
                "FencedBrokerCount", "Number of fenced brokers.",
                brokers.count - brokers.unfencedCount),
            gauge(
                "LastAppliedRecordOffset",
                "Offset of the last metadata record that this node has applied.",
                Int(view.imageOffset.rawValue)),
            gauge(
                "LastAppliedRecordLagMs",
                "Milliseconds since the last applied metadata record was written or this node was "
                    + "last known to have applied all records; 0 on the active controller.",
                controller.map { $0.isActive ? 0 : Int(now.wallMs - $0.quorum.upToDateMs) }
                    ?? 0
            ),
            .counter(
                "controller", "ControllerStats", "UncleanLeaderElectionsPerSec",
                "Unclean leader elections, in which the new leader may lack committed records.",
                controller?.counts.uncleanElections ?? 0),
            waitingElections(),
        ]
    }

    private func waitingElections() -> MetricFamily {
        let counts = controller?.counts.waitingElections
        var reasons = LabelTable()
        for reason in ["replicas", "unproven"] {
            reasons.add([(label("reason", "reason"), reason)])
        }
        return MetricFamily(
            MetricName("martlet_elections_waiting"), .gauge,
            "Leaderless partitions that wait for offline replicas, or for an unclean election "
                + "because no replica is proven complete; 0 except on the active controller.",
            reasons, [counts?.replicas ?? 0, counts?.unproven ?? 0])
    }

    func quorumFamilies() -> [MetricFamily] {
        guard let quorum = controller?.quorum else { return [] }
        func name(_ name: String) -> MetricName {
            MetricName(
                strimzi: "kafka_server_raftmetrics_\(name)",
                confluent: "kafka_server_raft_metrics_\(name)")
        }
        var state = LabelTable()
        state.add([(label("current_state", "current_state"), quorum.state)])
        return [
            MetricFamily(
                name("current_state"), .gauge,
                "1 for this node's current state in the metadata quorum.",
                state, [1]),
            MetricFamily(
                name("current_leader"), .gauge,
                "Node id of the metadata quorum's leader; -1 if unknown.",
                Int(quorum.leader)),
            MetricFamily(
                name("current_vote"), .gauge,
                "Node id for which this node voted in the current epoch; -1 if it has not "
                    + "voted.",
                Int(quorum.vote)),
            MetricFamily(
                name("current_epoch"), .gauge, "Current epoch of the metadata quorum.",
                Int(quorum.epoch)),
            MetricFamily(
                name("high_watermark"), .gauge, "High watermark of the metadata log.",
                Int(quorum.highWatermark)),
            MetricFamily(
                name("log_end_offset"), .gauge, "Log end offset of this node's metadata log.",
                Int(quorum.logEndOffset)),
            MetricFamily(
                name("append_records_rate"), .gauge,
                "Metadata records per second that this node appends as the quorum leader.",
                quorum.state == "leader" ? metadataRate : 0),
            MetricFamily(
                name("fetch_records_rate"), .gauge,
                "Metadata records per second that this node fetches from the quorum leader.",
                quorum.state == "leader" ? 0 : metadataRate),
            MetricFamily(
                name("commit_latency_avg"), .gauge,
                "Milliseconds from the quorum leader's append of a metadata record until its "
                    + "commit.",
                commitLatency),
            MetricFamily(
                name("number_of_voters"), .gauge, "Number of voters in the metadata quorum.",
                quorum.voterCount),
            MetricFamily(
                MetricName("martlet_quorum_silent_voters"), .gauge,
                "Voters that have not fetched for 10 s; 0 except on the active controller.",
                quorum.silentVoters),
            MetricFamily(
                MetricName("martlet_controller_reachable"), .gauge,
                "1 if this node is the active controller or is in contact with it.",
                controller?.hasController == true ? 1 : 0),
        ] + channelFamilies() + (controller?.counts.network.families() ?? [])
            + metadataDamageFamilies()
    }

    private func metadataDamageFamilies() -> [MetricFamily] {
        [
            MetricFamily(
                MetricName("martlet_metadata_damage_total"), .counter,
                "Times that this node has found damage in its metadata log or snapshots.",
                controller?.quorum.damageCount ?? 0),
            MetricFamily(
                MetricName("martlet_metadata_incomplete"), .gauge,
                "1 while this node's metadata log awaits a repair or lacks records that it had.",
                controller?.quorum.isIncomplete == true ? 1 : 0),
        ]
    }

    private func channelFamilies() -> [MetricFamily] {
        func counter(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
            MetricFamily(
                MetricName(
                    strimzi: "kafka_server_raftchannelmetrics_\(name)_total",
                    confluent: "kafka_server_raft_channel_metrics_\(name)_total"),
                .counter, help, value)
        }
        return [
            counter(
                "request", "Metadata log fetch requests sent to the quorum leader.",
                quorumTraffic.requests),
            counter(
                "response", "Metadata log fetch responses received from the quorum leader.",
                quorumTraffic.responses),
            counter(
                "outgoing_byte", "Bytes of metadata log fetch requests sent to the quorum leader.",
                quorumTraffic.bytesOut),
            counter(
                "incoming_byte",
                "Bytes of metadata log fetch responses received from the quorum leader.",
                quorumTraffic.bytesIn),
        ]
    }
}
