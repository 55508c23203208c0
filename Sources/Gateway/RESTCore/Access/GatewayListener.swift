public import KafkaText

extension HTTPListenerAddress {
    /// The gateway's default address.
    public static let gatewayDefault = HTTPListenerAddress(host: "localhost", port: 8082)

    /// Parses the gateway's listener. An empty host becomes `0.0.0.0`.
    ///
    /// - Throws: a `RESTError` that describes the expected format.
    public init(gatewayListener text: String) throws(RESTError) {
        guard let parsed = HTTPListenerAddress(text) else {
            throw RESTError(400, "expected http://HOST:PORT, or http://:PORT for all interfaces")
        }
        self = parsed
        if host.isEmpty { host = "0.0.0.0" }
    }
}
