import KafkaSecurity
import KafkaText

/// Connection options of PostgreSQL's JDBC driver, from a URL or from pass-through config keys.
///
/// Every option of driver 42.7 is implemented, irrelevant or unsupported. Errors name the option
/// and never its value, which could contain a misplaced password.
struct DriverOptions: Sendable {
    private static let implemented = [
        "ApplicationName", "connectTimeout", "currentSchema", "logServerErrorDetail", "options",
        "password", "readOnly", "readOnlyMode", "ssl", "sslcert", "sslfactory", "sslkey", "sslmode",
        "sslpassword", "sslrootcert", "targetServerType", "user",
    ]

    /// Options that are accepted but ignored: driver tuning, and parameters of features that only
    /// an unsupported option could enable.
    private static let irrelevant = [
        "adaptiveFetch", "adaptiveFetchMaximum", "adaptiveFetchMinimum", "allowEncodingChanges",
        "assumeMinServerVersion", "autosave", "binaryTransfer", "binaryTransferDisable",
        "binaryTransferEnable", "cancelSignalTimeout", "classLoaderStrategy", "cleanupSavepoints",
        "connectExecutor", "connectExecutorArg", "convertBooleanToNumeric",
        "databaseMetadataCacheFields", "databaseMetadataCacheFieldsMiB", "defaultRowFetchSize",
        "disableColumnSanitiser", "escapeSyntaxCallMode", "flushCacheOnDdl",
        "groupStartupParameters", "gssResponseTimeout", "gssUseDefaultCreds", "gsslib",
        "hostRecheckSeconds", "jaasApplicationName", "jaasLogin", "kerberosServerName",
        "loadBalanceHosts", "logUnclosedConnections", "loggerFile", "loggerLevel", "loginTimeout",
        "maxResultBuffer", "maxSendBufferSize", "pemKeyAlgorithm", "preferQueryMode",
        "prepareThreshold", "preparedStatementCacheQueries", "preparedStatementCacheSizeMiB",
        "protocolVersion", "queryTimeout", "quoteReturningIdentifiers", "reWriteBatchedInserts",
        "reWriteBatchedInsertsSize", "receiveBufferSize", "sendBufferSize", "socketFactoryArg",
        "socketTimeout", "sslNegotiation", "sslResponseTimeout", "sslfactoryarg",
        "sspiServiceClass", "stringtype", "tcpKeepAlive", "tcpNoDelay", "unknownLength",
        "useSpnego", "xmlFactoryFactory",
    ]

    private static let unsupported: [UnsupportedKey] = [
        .init("PGDBNAME", "Put the database in the URL's path"),
        .init("PGHOST", "Put the host after // in the URL"),
        .init("PGPORT", "Put the port after the host in the URL"),
        .init("authenticationPluginClassName", "Supply the password through a config provider"),
        .init("channelBinding", accepts: ["prefer", "disable"], "Use sslmode=verify-full"),
        .init("gssEncMode", accepts: ["allow", "prefer", "disable"], "Use sslmode=verify-full"),
        .init("hideUnprivilegedObjects", accepts: ["false"], "List the tables in the config"),
        .init("localSocketAddress", "Select the source address with a route"),
        .init("replication", accepts: ["false"], "Remove the option"),
        .init("requireAuth", "Use sslmode=verify-full to authenticate the server"),
        .init("scramMaxIterations", accepts: ["100000"], "Remove the option"),
        .init("service", "Set the host, port and database in the config"),
        .init("socketFactory", "Connect directly or through a local proxy"),
        .init("sslhostnameverifier", "Use sslmode=verify-full or verify-ca"),
        .init("sslpasswordcallback", "Use sslpassword"),
    ]

    /// The names of all options of the driver.
    static let names = implemented + irrelevant + unsupported.map(\.name)

    /// Each option's value, and the config key that set it.
    private var options: UTF8Dictionary<(value: String, key: String)> = [:]

    /// Collects the keys that consist of a prefix and an option's name. Later prefixes win.
    init(_ config: [String: String] = [:], prefixes: [String] = []) {
        for prefix in prefixes {
            for name in Self.names {
                if let value = config[prefix + name] { set(name, to: value, key: prefix + name) }
            }
        }
    }

    /// Sets an option, replacing an earlier value.
    ///
    /// - Parameter key: the config key to which errors are attributed.
    mutating func set(_ name: String, to value: String, key: String) {
        options[name] = (value, key)
    }

    /// Applies the options to an address.
    ///
    /// - Throws: `JDBCError` for an unsupported option or an invalid value.
    func apply(to address: inout PostgresAddress) throws(JDBCError) {
        for option in Self.unsupported {
            guard let (value, key) = options[option.name], let error = option.error(for: value)
            else { continue }
            throw JDBCError("the driver option \(error)", key: key)
        }
        if let user = self["user"] { address.user = user }
        if let password = self["password"] { address.password = Secret(password) }
        try applyTLS(to: &address)
        try applySession(to: &address)
        if let text = self["connectTimeout"] {
            guard let seconds = Int32(text), seconds >= 0 else {
                throw invalid("connectTimeout", expected: "a number of seconds")
            }
            address.connectTimeoutSeconds = Int64(seconds == 0 ? .max : seconds)
        }
        if try flag("logServerErrorDetail") == false { address.reportsErrorDetail = false }
        address.requiresPrimary = try choice(
            "targetServerType",
            [
                "any": nil, "primary": true, "master": true, "secondary": false, "slave": false,
                "preferPrimary": nil, "preferSecondary": nil, "preferSlave": nil,
            ] as KeyValuePairs<String, Bool?>
        ).flatMap { $0 }
    }

    private func applyTLS(to address: inout PostgresAddress) throws(JDBCError) {
        let modes: KeyValuePairs<String, PostgresAddress.Encryption> = [
            "disable": .disable, "allow": .allow, "prefer": .prefer, "require": .require,
            "verify-ca": .verifyCA, "verify-full": .verifyFull,
        ]
        if let mode = try choice("sslmode", modes) {
            address.encryption = mode
        } else if try flag("ssl") ?? (options["ssl"] != nil) {
            address.encryption = .verifyFull
        }
        address.rootCertificate = self["sslrootcert"] ?? address.rootCertificate
        address.certificate = self["sslcert"] ?? address.certificate
        address.key = self["sslkey"] ?? address.key
        address.keyPassword = self["sslpassword"].map { Secret($0) }
        let factories: KeyValuePairs<String, PostgresAddress.Trust> = [
            "org.postgresql.ssl.LibPQFactory": .bySSLMode,
            "org.postgresql.ssl.DefaultJavaSSLFactory": .systemRoots,
            "org.postgresql.ssl.NonValidatingFactory": .anyCertificate,
        ]
        address.trust = try choice("sslfactory", factories) ?? .bySSLMode
    }

    private func applySession(to address: inout PostgresAddress) throws(JDBCError) {
        address.applicationName = self["ApplicationName"] ?? address.applicationName
        if let options = self["options"] { address.parameters.append(("options", options)) }
        if let path = self["currentSchema"] { address.parameters.append(("search_path", path)) }
        let enforces = try choice(
            "readOnlyMode", ["ignore": false, "transaction": true, "always": true])
        if try flag("readOnly") == true, enforces ?? true {
            address.parameters.append(("default_transaction_read_only", "on"))
        }
    }

    /// Returns a driver option's value; nil if it is unset or empty.
    private subscript(name: String) -> String? {
        options[name].flatMap { $0.value.isEmpty ? nil : $0.value }
    }

    private func flag(_ name: String) throws(JDBCError) -> Bool? {
        try choice(name, ["true": true, "false": false])
    }

    private func choice<Value>(
        _ name: String, _ values: KeyValuePairs<String, Value>
    ) throws(JDBCError) -> Value? {
        guard let text = self[name]?.javaTrimmed.lowercased() else { return nil }
        guard let match = values.first(where: { $0.key.lowercased() == text }) else {
            throw invalid(name, expected: "one of " + values.map(\.key).joined(separator: ", "))
        }
        return match.value
    }

    private func invalid(_ name: String, expected: String) -> JDBCError {
        JDBCError("the driver option \(name) must be \(expected)", key: options[name]?.key)
    }
}
