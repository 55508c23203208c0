public import KafkaConfig
public import KafkaText

extension HTTPListenerAddress {
    /// Parses the value of a config key: `http://HOST:PORT` or `https://HOST:PORT`. The host may be
    /// omitted.
    ///
    /// - Throws: `ConfigError` that names `key`.
    public init(_ text: String, of key: String) throws(ConfigError) {
        guard let address = HTTPListenerAddress(text) else {
            throw .invalidValue(
                name: key, value: text,
                reason: "Expected http://HOST:PORT or https://HOST:PORT; omit the host to listen "
                    + "on all interfaces")
        }
        self = address
    }

    /// The address to bind, which has the host `0.0.0.0` instead of an empty one.
    public var bindAddress: Self {
        Self(host: host.isEmpty ? "0.0.0.0" : host, port: port, isEncrypted: isEncrypted)
    }

    /// `HOST:PORT`, which identifies a worker in statuses.
    public var workerID: String { "\(host):\(port)" }
}

extension WorkerSettings {
    /// Returns the addresses of the REST listeners.
    ///
    /// - Throws: `ConfigError` for anything but `http://HOST:PORT` and `https://HOST:PORT`.
    public func listeners() throws(ConfigError) -> [HTTPListenerAddress] {
        var addresses: [HTTPListenerAddress] = []
        for text in values[Self.listenersKey] {
            addresses.append(try HTTPListenerAddress(text, of: Self.listenersKey.name))
        }
        return addresses
    }

    /// Returns the address to advertise to other workers.
    ///
    /// - Parameter listeners: the listeners with their bound ports.
    /// - Throws: `ConfigError` if no listener has the protocol of `rest.advertised.listener`.
    public func advertised(_ listeners: [HTTPListenerAddress]) throws(ConfigError)
        -> HTTPListenerAddress
    {
        let key = Self.restAdvertisedListenerKey
        let chosen = values[key]
        let isEncrypted = chosen?.lowercased() == "https"
        let plain = listeners.first { !$0.isEncrypted }
        let found =
            chosen == nil
            ? plain ?? listeners.first : listeners.first { $0.isEncrypted == isEncrypted }
        if let chosen, found == nil, !listeners.isEmpty {
            throw .invalidValue(
                name: key.name, value: chosen, reason: "No entry in `listeners` uses this protocol")
        }
        let host = values[Self.restAdvertisedHostNameKey] ?? found?.host ?? ""
        let port = values[Self.restAdvertisedPortKey] ?? Int64(found?.port ?? 0)
        return HTTPListenerAddress(
            host: host.isEmpty || host == "0.0.0.0" ? "localhost" : host, port: Int(port),
            isEncrypted: found?.isEncrypted ?? isEncrypted)
    }

    /// The `ssl.*` settings of the REST API and of requests to other workers. Any key under
    /// `listeners.https.` hides all unprefixed keys, as in Kafka (KIP-208).
    public var restSecurity: [String: String] { tlsProperties(under: "listeners.https.") }

    /// Returns the `ssl.*` keys under `prefix`, or the unprefixed ones if no key has the prefix.
    func tlsProperties(under prefix: String) -> [String: String] {
        let own = properties.under(prefix)
        return (own.isEmpty ? properties : own).filter { $0.key.hasPrefix("ssl.") }
    }
}
