extension Condition {
    /// The conditions of links to other clusters.
    static let links: [Condition] = [
        Condition(
            "link-stopped", .critical,
            "a linked partition that is not copied until an operator acts",
            effect: "these copies stay read-only, and lack the source's new records",
            remedy: "follow the remedy that martlet link describe shows",
            manual: "operations/links.md#stopped-partitions",
            .fault(
                events: ["link-stopped"], metric: "martlet_link_stopped_partitions",
                alerts: [
                    Alert(
                        "KafkaLinkStopped", in: .links,
                        "sum by (job, link, topic) (martlet_link_stopped_partitions) > 0",
                        for: "1m",
                        summary: "Link {{ $labels.link }} no longer copies {{ $value }} "
                            + "partitions of {{ $labels.topic }}")
                ])),
        Condition(
            "link-lag", .warning, "a linked topic that is five minutes or more behind its source",
            effect: "a failover would lose the records of that time",
            remedy: "check the source, the network and the link's max.bytes.per.second, and "
                + "whether the link is paused",
            manual: "operations/links.md#reading-the-status",
            .threshold(
                metric: "martlet_link_lag_seconds",
                alerts: [
                    Alert(
                        "KafkaLinkLagging", in: .links,
                        "max by (job, link) (martlet_link_lag_seconds) >= 300",
                        for: "1m",
                        summary: "Link {{ $labels.link }} is {{ $value | humanizeDuration }} "
                            + "behind its source")
                ])),
        Condition(
            "link-failing", .warning,
            "a link that cannot reach or copy something, or whose source accepts records after "
                + "a promotion",
            effect: "some records, offsets or ACLs of the source do not reach this cluster",
            remedy: "follow the remedies that martlet link describe shows. After a promotion, "
                + "move the source's producers to this cluster, and delete the link once its "
                + "source is gone",
            manual: "operations/links.md#reading-the-status",
            .fault(
                events: ["link-problem"], metric: "martlet_link_findings",
                alerts: [
                    Alert(
                        "KafkaLinkFailing", in: .links,
                        "sum by (job, link, kind) "
                            + "(martlet_link_findings{kind=~"
                            + "\"unavailable|denied|conflict|incompatible\"}) > 0",
                        for: "15m",
                        summary: "Link {{ $labels.link }} cannot copy everything: {{ "
                            + "$labels.kind }}"),
                    Alert(
                        "KafkaLinkSourceWritten", in: .links,
                        "sum by (job, link) (martlet_link_findings{kind=\"source-written\"}) > 0",
                        severity: .critical,
                        summary: "The source of link {{ $labels.link }} accepts records for "
                            + "topics that were promoted"),
                ])),
        Condition(
            "link-incomplete", .warning,
            "a promotion or a failover that has left topics, offsets, ACLs or records behind",
            effect: "applications in this cluster may lack data, or repeat or skip work",
            remedy: "recover the items that martlet link describe lists, or notify their owners. "
                + "Then delete the link",
            manual: "operations/links.md#the-verdict", .advice),
    ]
}
