extension HTTPListenerAddress {
    /// The gateway's default address.
    public static let gatewayDefault = HTTPListenerAddress(host: "localhost", port: 8082)
    /// The reason for rejecting a gateway's listener.
    package static let gatewayFormat =
        "expected http://HOST:PORT, or http://:PORT for all interfaces"

    /// Parses the gateway's listener. An empty host becomes `0.0.0.0`.
    package init?(gatewayListener text: String) {
        self.init(text)
        if host.isEmpty { host = "0.0.0.0" }
    }
}
