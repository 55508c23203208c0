import ConnectCore
import KafkaConfig

extension DriverOptions {
    /// Declares every option of the driver as a config key.
    ///
    /// - Parameter except: the options that the connector declares itself.
    static func keys(prefix: String, except: [String] = []) -> [PluginKey] {
        var keys = implemented.map { name, text in
            PluginKey(
                prefix + name, name.hasSuffix("password") ? .password : .string, default: nil,
                importance: .low, "Driver option: \(text)")
        }
        for (reason, names) in irrelevant {
            keys += names.map { .irrelevant(prefix + $0, reason) }
        }
        keys += unsupported.map {
            .unsupported(prefix + $0.name, accepts: $0.accepts, instead: $0.instead)
        }
        let omitted = except.map { prefix + $0 }
        return keys.filter { !omitted.contains($0.definition.name) }
    }

    private static let implemented: KeyValuePairs<String, String> = [
        "ApplicationName": "the session's application_name.",
        "connectTimeout": "the seconds to wait for a TCP connection; 0 for no limit.",
        "currentSchema": "the session's search_path.",
        "loadBalanceHosts": "whether to try the hosts in random order.",
        "logServerErrorDetail": "whether errors include the server's detail and hint.",
        "loginTimeout": "the seconds to wait for each response during authentication.",
        "options": "command-line options for the session, such as -c work_mem=8MB.",
        "password": "the password of the database user.",
        "readOnly": "whether all transactions are read-only.",
        "readOnlyMode": "ignore disables readOnly.",
        "socketTimeout": "the seconds to wait for each response to a statement; 0 for no limit.",
        "ssl": "true selects sslmode=verify-full, unless sslmode is set.",
        "sslcert": "the PEM file with the client certificate.",
        "sslfactory":
            "LibPQFactory, DefaultJavaSSLFactory or NonValidatingFactory of org.postgresql.ssl.",
        "sslkey": "the client's private key, in PEM, unencrypted DER (.pk8, .der) or PKCS12.",
        "sslmode": "disable, allow, prefer, require, verify-ca or verify-full.",
        "sslpassword": "the password of an encrypted PEM private key or of a PKCS12 store.",
        "sslrootcert": "the PEM file with the trusted CA certificates.",
        "targetServerType": "any, primary, secondary, preferPrimary or preferSecondary.",
        "user": "the database user.",
    ]

    private static let irrelevant: KeyValuePairs<String, [String]> = [
        "Tunes the Java driver's buffers, caches or use of the protocol.": [
            "adaptiveFetch", "adaptiveFetchMaximum", "adaptiveFetchMinimum",
            "assumeMinServerVersion", "binaryTransfer", "binaryTransferDisable",
            "binaryTransferEnable", "databaseMetadataCacheFields",
            "databaseMetadataCacheFieldsMiB", "defaultRowFetchSize", "flushCacheOnDdl",
            "groupStartupParameters", "maxResultBuffer", "maxSendBufferSize", "preferQueryMode",
            "prepareThreshold", "preparedStatementCacheQueries", "preparedStatementCacheSizeMiB",
            "protocolVersion", "reWriteBatchedInserts", "reWriteBatchedInsertsSize",
            "receiveBufferSize", "sendBufferSize", "sslNegotiation",
        ],
        "Affects only parts of the JDBC API that the connectors do not use.": [
            "allowEncodingChanges", "autosave", "cancelSignalTimeout", "cleanupSavepoints",
            "convertBooleanToNumeric", "disableColumnSanitiser", "escapeSyntaxCallMode",
            "quoteReturningIdentifiers", "unknownLength",
        ],
        "Configures Java classes or Java logging.": [
            "classLoaderStrategy", "connectExecutor", "connectExecutorArg",
            "logUnclosedConnections", "loggerFile", "loggerLevel", "socketFactoryArg",
            "sslfactoryarg", "xmlFactoryFactory",
        ],
        "Applies only to Kerberos; a server that requires it fails the connection.": [
            "gssResponseTimeout", "gssUseDefaultCreds", "gsslib", "jaasApplicationName",
            "jaasLogin", "kerberosServerName", "sspiServiceClass", "useSpnego",
        ],
        "The hosts are checked for every new connection.": ["hostRecheckSeconds"],
        "The algorithm is read from the key.": ["pemKeyAlgorithm"],
        "Statements wait for socketTimeout or the server's statement_timeout.": ["queryTimeout"],
        "The TLS negotiation waits for loginTimeout.": ["sslResponseTimeout"],
        "The server always infers the type of a string parameter.": ["stringtype"],
        "The socket option is always enabled.": ["tcpKeepAlive", "tcpNoDelay"],
    ]

    private static let unsupported: [(name: String, accepts: [String], instead: String)] = [
        ("PGDBNAME", [], "Put the database in the URL's path"),
        ("PGHOST", [], "Put the host after // in the URL"),
        ("PGPORT", [], "Put the port after the host in the URL"),
        ("authenticationPluginClassName", [], "Supply the password through a config provider"),
        ("channelBinding", ["prefer", "disable"], "Use sslmode=verify-full"),
        ("gssEncMode", ["allow", "prefer", "disable"], "Use sslmode=verify-full"),
        ("hideUnprivilegedObjects", ["false"], "List the tables in the config"),
        ("localSocketAddress", [], "Select the source address with a route"),
        ("replication", ["false"], "Remove the option"),
        ("requireAuth", [], "Use sslmode=verify-full to authenticate the server"),
        ("scramMaxIterations", ["100000"], "Remove the option"),
        ("service", [], "Set the host, port and database in the config"),
        ("socketFactory", [], "Connect directly or through a local proxy"),
        ("sslhostnameverifier", [], "Use sslmode=verify-full or verify-ca"),
        ("sslpasswordcallback", [], "Use sslpassword"),
    ]
}
