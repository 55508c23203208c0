import BrokerMetrics
import ClusterController

/// The controller and the metadata quorum: `KafkaController`, `ControllerStats`, `raft-metrics`.
extension NodeMetrics {
    /// Returns the controller metrics. Every node reports the cluster-wide values, except for the
    /// active controller count.
    func controllerFamilies() -> [MetricFamily] {
        var offline = 0
        var notPreferred = 0
        var partitions = 0
        for topic in view.image.topics.sorted {
            partitions += topic.partitions.count
            for partition in topic.partitions {
                if partition.leader == PartitionImage.noLeader { offline += 1 }
                if partition.leader != partition.preferredLeader { notPreferred += 1 }
            }
        }
        let brokers = view.image.brokers.values
        func gauge(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
            .gauge("controller", "KafkaController", name, help, value)
        }
        return [
            gauge(
                "ActiveControllerCount", "1 on the active controller: the sum over all nodes is 1.",
                controller?.isActive == true ? 1 : 0),
            gauge("OfflinePartitionsCount", "Partitions of the cluster without a leader.", offline),
            gauge(
                "PreferredReplicaImbalanceCount",
                "Partitions of the cluster that their preferred replica does not lead.",
                notPreferred),
            gauge("GlobalTopicCount", "Topics of the cluster.", view.image.topics.count),
            gauge("GlobalPartitionCount", "Partitions of the cluster.", partitions),
            gauge(
                "ActiveBrokerCount", "Brokers that are not fenced.",
                brokers.count { !$0.isFenced }),
            gauge("FencedBrokerCount", "Brokers that are fenced.", brokers.count { $0.isFenced }),
            gauge(
                "LastAppliedRecordOffset", "The last offset of the metadata log that is in use.",
                Int(view.imageOffset.rawValue)),
            gauge(
                "LastAppliedRecordLagMs",
                "Age of the last record in use, in milliseconds; 0 on the active controller.",
                controller.map { $0.isActive ? 0 : Int(now.wallMs - $0.quorum.lastCommittedMs) }
                    ?? 0
            ),
            .counter(
                "controller", "ControllerStats", "UncleanLeaderElectionsPerSec",
                "Leaders elected that may lack committed records.",
                controller?.counts.uncleanElections ?? 0),
        ]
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
                name("current_state"), .gauge, "1 for the state of this member of the quorum.",
                state, [1]),
            MetricFamily(
                name("current_leader"), .gauge, "The quorum's leader; -1 while none is known.",
                Int(quorum.leader)),
            MetricFamily(
                name("current_vote"), .gauge, "Whom this member voted for; -1 for nobody.",
                Int(quorum.vote)),
            MetricFamily(
                name("current_epoch"), .gauge, "The quorum's epoch.", Int(quorum.epoch)),
            MetricFamily(
                name("high_watermark"), .gauge, "The end of what is committed of the metadata log.",
                Int(quorum.highWatermark)),
            MetricFamily(
                name("log_end_offset"), .gauge, "The end of this member's metadata log.",
                Int(quorum.logEndOffset)),
            MetricFamily(
                name("append_records_rate"), .gauge,
                "Records a second that this member appends as the quorum's leader.",
                quorum.state == "leader" ? metadataRate : 0),
            MetricFamily(
                name("fetch_records_rate"), .gauge,
                "Records a second that this member fetches from the quorum's leader.",
                quorum.state == "leader" ? 0 : metadataRate),
            MetricFamily(
                name("commit_latency_avg"), .gauge,
                "Milliseconds until a majority has what this member appends as the quorum's leader.",
                commitLatency),
            MetricFamily(
                name("number_of_voters"), .gauge, "Voters of the quorum.", quorum.voterCount),
        ] + channelFamilies()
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
                "request", "Requests to the quorum's leader for the metadata log.",
                quorumTraffic.requests),
            counter("response", "Their answers.", quorumTraffic.answers),
            counter("outgoing_byte", "Bytes of these requests.", quorumTraffic.bytesOut),
            counter("incoming_byte", "Bytes of these answers.", quorumTraffic.bytesIn),
        ]
    }
}
