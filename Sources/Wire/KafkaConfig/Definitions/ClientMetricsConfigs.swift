/// Config keys of a client metrics subscription (KIP-714).
public enum ClientMetricsConfigs {
    /// Every key, internal ones included.
    public static let all: [ConfigDefinition] = [
        implemented(
            "metrics", .list, "", .list(of: [], allowsEmpty: true), .medium, .resource,
            "Name prefixes of the metrics that clients push; `*` for all, empty for none."),
        implemented(
            "interval.ms", .int, "300000", .between(100, 3_600_000), .medium, .resource,
            "Milliseconds between a client's metrics pushes."),
        implemented(
            "match", .list, "", .list(of: [], allowsEmpty: true), .medium, .resource,
            "Clients that the subscription applies to, each as selector=regular expression. "
                + "The selector `client_source_port` matches no client."),
    ]
}
