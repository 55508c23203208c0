extension Condition {
    /// The conditions of the network between nodes, and of slow clients.
    static let network: [Condition] = [
        Condition(
            "fencing-deferred", .warning, "a controller that has lost contact with most brokers",
            effect: "if these brokers are down, their partitions get new leaders late",
            remedy: "check the network and the load of the active controller",
            manual: "operations/network-faults.md#many-brokers-lose-the-controller",
            .fault(
                events: ["fencing-deferred"], metric: "martlet_fencing_deferred_brokers",
                alerts: [
                    Alert(
                        "KafkaFencingDeferred", in: .selfHealing,
                        "martlet_fencing_deferred_brokers > 0",
                        summary: "{{ $labels.instance }} has lost contact with most brokers, "
                            + "and delays their fencing")
                ])),
        Condition(
            "metadata-stalled", .warning, "a broker that is fenced for outdated metadata",
            effect: "these brokers stay fenced until they catch up",
            remedy: "check their metadata disks, and the MTU of the path to the controller",
            manual: "operations/network-faults.md#a-broker-receives-no-metadata",
            .fault(
                events: ["broker-fenced"], metric: "martlet_metadata_stalled_brokers",
                alerts: [
                    Alert(
                        "KafkaMetadataStalled", in: .selfHealing,
                        "martlet_metadata_stalled_brokers > 0",
                        for: "1m",
                        summary: "{{ $value }} brokers are fenced because their metadata does "
                            + "not advance")
                ])),
        Condition(
            "peer-misrouted", .warning,
            "a node that keeps reaching the wrong node at a peer's address",
            effect: "the node cannot reach that peer",
            remedy: "correct DNS or advertised.listeners for the address that the node's log "
                + "names",
            manual: "operations/network-faults.md#an-address-leads-to-the-wrong-node",
            .trend(
                events: ["peer-misrouted"], metric: "martlet_misrouted_connections_total",
                alerts: [
                    Alert(
                        "KafkaPeerMisrouted", in: .selfHealing,
                        "increase(martlet_misrouted_connections_total[2m]) > 0",
                        for: "5m",
                        summary: "{{ $labels.instance }} keeps reaching the wrong node at a "
                            + "peer's address")
                ])),
        Condition(
            "slow-senders", .warning, "requests that wait for memory that slow clients hold",
            effect: "large requests are delayed",
            remedy: "find the clients in the broker's log, or raise martlet.memory.max",
            manual: "operations/network-faults.md#slow-senders",
            .fault(
                events: ["slow-senders"], metric: "martlet_memory_blocked_connections",
                alerts: [
                    Alert(
                        "KafkaSlowSenders", in: .selfHealing,
                        "martlet_memory_blocked_connections > 0",
                        for: "2m",
                        summary: "{{ $value }} connections of {{ $labels.instance }} wait for "
                            + "memory behind slow senders")
                ])),
    ]
}
