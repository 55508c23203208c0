import KafkaText

extension BrokerConfig {
    /// `martlet.admin.listener`: the address of the node's HTTP endpoint, or `nil` if it is
    /// disabled.
    public var adminListener: HostPort? { text("martlet.admin.listener").flatMap { HostPort($0) } }

    /// - Throws: `ConfigError.invalidValue` if the value is neither empty nor `host:port`.
    func checkAdminListener() throws(ConfigError) {
        let name = "martlet.admin.listener"
        guard let text = text(name), !text.isEmpty, HostPort(text) == nil else { return }
        throw .invalidValue(
            name: name, value: text,
            reason: "Expected host:port, or an empty value to disable the listener")
    }
}
