import ConnectorNetwork

/// A parsed server URL: `amqp://host:5672`, `tcp://host:61613`, or several in `failover:(…)`. The
/// scheme determines the protocol.
struct JMSURL {
    enum Wire { case stomp, amqp }

    /// The addresses, in the order in which they are tried.
    let addresses: [ServerAddress]
    let wire: Wire

    private static let stompPorts = [
        "tcp": 61_613, "stomp": 61_613, "nio": 61_613, "stomp+nio": 61_613, "auto": 61_613,
        "ssl": 61_614, "stomp+ssl": 61_614, "nio+ssl": 61_614, "stomp+nio+ssl": 61_614,
        "auto+ssl": 61_614,
    ]
    private static let amqpPorts = [
        "amqp": 5672, "amqp+nio": 5672, "amqps": 5671, "amqp+ssl": 5671, "amqp+nio+ssl": 5671,
    ]

    static func usesTLS(_ address: ServerAddress) -> Bool {
        address.scheme.hasSuffix("ssl") || address.scheme == "amqps"
    }

    /// Parses a server URL. Returns nil if it is malformed, or mixes AMQP and STOMP addresses.
    init?(_ text: String) {
        var urls = text[...]
        if text.hasPrefix("failover:") {
            urls = text.dropFirst("failover:".count)
            if urls.hasPrefix("//") { urls = urls.dropFirst(2) }
            if urls.hasPrefix("(") { urls = urls.dropFirst().prefix { $0 != ")" } }
        }
        let all = urls.split(separator: ",").map { String($0.filter { !$0.isWhitespace }) }
        for (wire, ports) in [(Wire.amqp, Self.amqpPorts), (.stomp, Self.stompPorts)] {
            let found = all.compactMap { ServerAddress($0, ports: ports) }
            guard !found.isEmpty, found.count == all.count else { continue }
            addresses = found
            self.wire = wire
            return
        }
        return nil
    }
}
