import ConnectCore
import KafkaConfig
import KafkaSecurity
import KafkaText

/// Connection options of PostgreSQL's JDBC driver, from a URL or from pass-through config keys.
///
/// Every option of driver 42.7 is implemented, irrelevant or unsupported. Errors name the option,
/// and quote its value only if the option takes a keyword.
struct DriverOptions: Sendable {
    /// The names of all options of the driver.
    static let names = declarations.map(\.definition.name)
    private static let declarations = keys(prefix: "")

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
        for (name, option) in options.sortedByKey() {
            guard let rejection = Self.declarations.rejections(in: [name: option.value]).first
            else { continue }
            throw JDBCError("the driver option \(rejection.error)", key: option.key)
        }
        if let user = self["user"] {
            address.user = user
            address.userKey = options["user"]?.key
        }
        if let password = self["password"] {
            address.password = Secret(password)
            address.passwordKey = options["password"]?.key
        }
        try applyTLS(to: &address)
        try applySession(to: &address)
        if let seconds = try seconds("connectTimeout") {
            address.connectTimeoutSeconds = seconds == 0 ? Int64(Int32.max) : seconds
        }
        if let seconds = try seconds("loginTimeout"), seconds > 0 {
            address.loginTimeoutSeconds = seconds
        }
        if let seconds = try seconds("socketTimeout"), seconds > 0 {
            address.socketTimeoutSeconds = seconds
        }
        if try flag("logServerErrorDetail") == false { address.reportsErrorDetail = false }
        address.balancesLoad = try flag("loadBalanceHosts") ?? false
        let targets: KeyValuePairs<String, PostgresAddress.Target> = [
            "any": .any, "primary": .primary, "master": .primary, "secondary": .secondary,
            "slave": .secondary, "preferPrimary": .preferPrimary,
            "preferSecondary": .preferSecondary, "preferSlave": .preferSecondary,
        ]
        address.target = try choice("targetServerType", targets) ?? .any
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
            address.isReadOnly = true
            address.parameters.append(("default_transaction_read_only", "on"))
        }
    }

    /// Returns a driver option's value; nil if it is unset or empty.
    private subscript(name: String) -> String? {
        options[name].flatMap { $0.value.isEmpty ? nil : $0.value }
    }

    /// Returns a timeout, rounded up to whole seconds.
    private func seconds(_ name: String) throws(JDBCError) -> Int64? {
        guard let text = self[name] else { return nil }
        guard let seconds = Double(text.javaTrimmed), (0...Double(Int32.max)).contains(seconds)
        else { throw invalid(name, expected: "a number of seconds") }
        return Int64(seconds.rounded(.up))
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
