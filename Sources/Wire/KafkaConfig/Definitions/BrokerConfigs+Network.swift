extension BrokerConfigs {
    /// Keys of listeners, sockets and connections.
    static let network: [ConfigDefinition] = [
        implemented(
            "listeners", .list, "PLAINTEXT://:9092", .list(of: [], allowsEmpty: false), .high,
            .perBroker,
            "Addresses to listen on, as NAME://host:port; an empty host means every interface."),
        implemented(
            "advertised.listeners", .list, nil, .list(of: [], allowsEmpty: false), .high, .readOnly,
            "Listener addresses that are advertised to clients. Defaults to `listeners`."),
        implemented(
            "listener.security.protocol.map", .string,
            "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL", .any,
            .low, .perBroker,
            "Security protocol of each listener name, as NAME:PROTOCOL."),
        implemented(
            "socket.send.buffer.bytes", .int, "102400", .any, .high, .readOnly,
            "Socket send buffer (SO_SNDBUF) in bytes; -1 uses the operating system's default."),
        implemented(
            "socket.receive.buffer.bytes", .int, "102400", .any, .high, .readOnly,
            "Socket receive buffer (SO_RCVBUF) in bytes; -1 uses the operating system's default."),
        implemented(
            "socket.request.max.bytes", .int, "104857600", .atLeast(1), .high, .readOnly,
            "Maximum size of a request in bytes."),
        irrelevant(
            "socket.listen.backlog.size", .int, "50", .atLeast(1), .medium, .readOnly,
            "Maximum number of connections waiting to be accepted on a listener."),
        implemented(
            "max.connections.per.ip", .int, "2147483647", .atLeast(0), .medium, .clusterWide,
            "Maximum number of connections from one IP address."),
        implemented(
            "max.connections.per.ip.overrides", .string, "", .any, .medium, .clusterWide,
            "Overrides of `max.connections.per.ip`, as address:count. Host names never match."),
        implemented(
            "max.connections", .int, "2147483647", .atLeast(0), .medium, .clusterWide,
            "Maximum number of connections to the broker or, with a listener prefix, to that "
                + "listener."),
        implemented(
            "max.connection.creation.rate", .int, "2147483647", .atLeast(0), .medium, .clusterWide,
            "Maximum number of new connections per second."),
        implemented(
            "connections.max.idle.ms", .long, "600000", .any, .medium, .readOnly,
            "Milliseconds after which an idle connection is closed."),
        implemented(
            "connection.failed.authentication.delay.ms", .int, "100", .atLeast(0), .low, .readOnly,
            "Milliseconds before a connection that failed to authenticate is closed."),
        implemented(
            "queued.max.requests", .int, "500", .atLeast(1), .high, .readOnly,
            "Number of in-flight requests on one connection at which the broker stops reading "
                + "from it. Values above 128 act as 128."),
        implemented(
            "queued.max.request.bytes", .long, "-1", .any, .medium, .readOnly,
            "Maximum bytes of queued requests before the broker stops reading from connections; "
                + "-1 for no limit."),
        implemented(
            "num.network.threads", .int, nil, .atLeast(1), .high, .clusterWide,
            "Number of network event loops. The default is one per core (Apache Kafka: 3)."),
    ]
}
