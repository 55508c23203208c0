public import KafkaConfig

/// Where the REST API listens, or that of another worker is.
public struct RESTAddress: Sendable, Equatable {
    /// By HTTPS.
    public let isEncrypted: Bool
    /// Empty for all interfaces.
    public let host: String
    /// 0 for a free one.
    public let port: Int

    /// Reads `http://HOST:PORT` or `https://HOST:PORT`; a host may be left out.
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

    /// The same with the port that a listener got, and in a form that people can type.
    public func listening(at port: Int) -> RESTAddress {
        RESTAddress(isEncrypted: isEncrypted, host: host.isEmpty ? "0.0.0.0" : host, port: port)
    }

    /// `HOST:PORT`, as states name a worker.
    public var name: String { "\(host):\(port)" }
    public var url: String { "http\(isEncrypted ? "s" : "")://\(name)" }
}

extension WorkerSettings {
    /// Where the REST API listens.
    ///
    /// - Throws: `ConfigError` for anything but `http://HOST:PORT` and `https://HOST:PORT`.
    public func listeners() throws(ConfigError) -> [RESTAddress] {
        var addresses: [RESTAddress] = []
        for text in values.list("listeners") { addresses.append(try RESTAddress(text)) }
        return addresses
    }

    /// Where other workers reach this one.
    ///
    /// - Parameter listeners: with their ports.
    /// - Throws: `ConfigError` where none has the protocol of `rest.advertised.listener`.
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

    /// `ssl.*` of the REST API and of requests to other workers. Keys that begin with
    /// `listeners.https.` stand for all others, as in Kafka (KIP-208).
    public var restSecurity: [String: String] { tlsProperties(under: "listeners.https.") }

    /// Returns the `ssl.*` keys under `prefix`, or the unprefixed ones if no key has the prefix.
    func tlsProperties(under prefix: String) -> [String: String] {
        let own = properties.under(prefix)
        return (own.isEmpty ? properties : own).filter { $0.key.hasPrefix("ssl.") }
    }
}
