public import KafkaConfig

/// The address of a REST listener of this or another worker.
public struct RESTAddress: Sendable, Equatable {
    /// Whether the listener uses HTTPS.
    public let isEncrypted: Bool
    /// The host, or empty for all interfaces.
    public let host: String
    /// The port, or 0 for any free port.
    public let port: Int

    /// Parses `http://HOST:PORT` or `https://HOST:PORT`. The host may be omitted.
    ///
    /// - Throws: `ConfigError` that names `key`.
    public init(_ text: String, of key: String = "listeners") throws(ConfigError) {
        let parts = text.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
        let scheme = parts.count == 2 ? parts[0].lowercased() : "http"
        guard let rest = parts.last, let colon = rest.lastIndex(of: ":"), !rest.contains("/"),
            let port = Int(rest[rest.index(after: colon)...]), 0...65_535 ~= port,
            scheme == "http" || scheme == "https"
        else {
            throw .invalidValue(
                name: key, value: text,
                reason: "Give http://HOST:PORT or https://HOST:PORT, without a host for all "
                    + "interfaces")
        }
        isEncrypted = scheme == "https"
        host = String(rest[..<colon].filter { $0 != "[" && $0 != "]" })
        self.port = port
    }

    public init(isEncrypted: Bool, host: String, port: Int) {
        self.isEncrypted = isEncrypted
        self.host = host
        self.port = port
    }

    /// Returns the address with the bound port, and with `0.0.0.0` for an empty host.
    public func listening(at port: Int) -> RESTAddress {
        RESTAddress(isEncrypted: isEncrypted, host: host.isEmpty ? "0.0.0.0" : host, port: port)
    }

    /// `HOST:PORT`, which identifies a worker in statuses.
    public var name: String { "\(host):\(port)" }
    public var url: String { "http\(isEncrypted ? "s" : "")://\(name)" }
}

extension WorkerSettings {
    /// Returns the addresses of the REST listeners.
    ///
    /// - Throws: `ConfigError` for anything but `http://HOST:PORT` and `https://HOST:PORT`.
    public func listeners() throws(ConfigError) -> [RESTAddress] {
        var addresses: [RESTAddress] = []
        for text in values.list("listeners") { addresses.append(try RESTAddress(text)) }
        return addresses
    }

    /// Returns the address to advertise to other workers.
    ///
    /// - Parameter listeners: the listeners with their bound ports.
    /// - Throws: `ConfigError` if no listener has the protocol of `rest.advertised.listener`.
    public func advertised(_ listeners: [RESTAddress]) throws(ConfigError) -> RESTAddress {
        let key = "rest.advertised.listener"
        let chosen = values.text(key)
        let isEncrypted = chosen?.lowercased() == "https"
        let plain = listeners.first { !$0.isEncrypted }
        let found =
            chosen == nil
            ? plain ?? listeners.first : listeners.first { $0.isEncrypted == isEncrypted }
        if let chosen, found == nil, !listeners.isEmpty {
            throw .invalidValue(
                name: key, value: chosen, reason: "None of the listeners has this protocol")
        }
        let host = values.text("rest.advertised.host.name") ?? found?.host ?? ""
        let port = values.numberIfSet("rest.advertised.port") ?? Int64(found?.port ?? 0)
        return RESTAddress(
            isEncrypted: found?.isEncrypted ?? isEncrypted,
            host: host.isEmpty || host == "0.0.0.0" ? "localhost" : host, port: Int(port))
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
