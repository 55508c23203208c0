import KafkaText

extension BrokerConfig {
    /// `martlet.admin.listener`: the address of the node's HTTP endpoint, or `nil` if it is
    /// disabled.
    public var adminListener: HostPort? { text(.martletAdminListener).flatMap { HostPort($0) } }

    /// - Throws: `ConfigError.invalidValue` if the value is neither empty nor `host:port`.
    func checkAdminListener() throws(ConfigError) {
        let key = ConfigKey.martletAdminListener
        guard let text = text(key), !text.isEmpty, HostPort(text) == nil else { return }
        throw .invalidValue(
            name: key.name, value: text,
            reason: "Expected host:port, or an empty value to disable the listener")
    }
}
