import KafkaSecurity
import KafkaText
import Logging

extension PostgresAddress {
    /// Parses `jdbc:postgresql://host:port,host:port/database?option=value&…`, in which every part
    /// is optional. As in the driver, the URL's options override all other arguments.
    ///
    /// - Throws: `JDBCError`, which never quotes the URL.
    init(
        jdbc text: String, user: String?, password: Secret?,
        options: DriverOptions = DriverOptions(), userKey: String = "connection.user"
    ) throws(JDBCError) {
        let scheme = "jdbc:postgresql:"
        guard text.hasBytePrefix(scheme) else {
            throw JDBCError(
                "the URL must start with \(scheme)//, because only PostgreSQL is supported; for "
                    + "other databases, run the Java connector as described in "
                    + "docs/guides/java-connectors.md")
        }
        let (location, query) = Self.split(text.utf8.dropFirst(scheme.utf8.count), at: "?")
        self.init(host: "localhost", port: 5432, database: "", user: user ?? "", password: password)
        var path = location
        if location.starts(with: "//".utf8) {
            let (server, rest) = Self.split(location.dropFirst(2), at: "/")
            try setServers(Substring(server))
            path = rest
        }
        database = try Self.withoutPassword(
            PercentEncoding.decodeLeniently(Substring(path), plusIsSpace: false))
        var options = options
        try addOptions(of: query, to: &options)
        try options.apply(to: &self)
        guard !self.user.isEmpty else {
            throw JDBCError("no user is configured; set \(userKey)", key: userKey)
        }
        if database.isEmpty { database = self.user }
    }

    /// The maximum number of hosts in a URL.
    static let maxServers = 100

    private mutating func setServers(_ list: Substring) throws(JDBCError) {
        guard !list.contains("@") else {
            throw JDBCError(
                "credentials before the host are not supported; set them with their config keys")
        }
        var servers: [HostPort] = []
        for server in try Self.withoutPassword(String(list)).listParts() {
            guard servers.count < Self.maxServers else {
                throw JDBCError("the URL must not list more than \(Self.maxServers) hosts")
            }
            let parts = HostPort.split(server)
            guard let number = UInt16(parts.port ?? "5432"), number > 0 else {
                throw JDBCError("the port must be a number from 1 to 65535")
            }
            servers.append(
                HostPort(host: parts.host.isEmpty ? "localhost" : parts.host, port: Int(number)))
        }
        guard let first = servers.first else { return }
        host = first.host
        port = first.port
        otherServers = Array(servers.dropFirst())
    }

    private mutating func addOptions(
        of query: Substring.UTF8View, to options: inout DriverOptions
    ) throws(JDBCError) {
        let aliases = ["host": "PGHOST", "port": "PGPORT", "dbname": "PGDBNAME"]
        var followsPassword = false
        for pair in query.split(separator: UInt8(ascii: "&")) {
            let (nameBytes, valueBytes) = Self.split(pair, at: "=")
            let given = String(decoding: nameBytes, as: UTF8.self)
            let name = aliases[given.lowercased()] ?? given
            guard DriverOptions.names.contains(name) else {
                // Do not log an unknown name that follows a password: it may be the rest of a
                // password with an unescaped ampersand.
                ignoredOptions.append(followsPassword ? "an option after the password" : name)
                continue
            }
            let isPassword = name == "password" || name == "sslpassword"
            followsPassword = followsPassword || isPassword
            let value = PercentEncoding.decodeLeniently(
                Substring(valueBytes), plusIsSpace: !isPassword)
            guard !value.utf8.contains(0) else {
                throw JDBCError("the driver option \(name) must not contain %00")
            }
            options.set(
                name, to: isPassword ? value : try Self.withoutPassword(value),
                key: JDBCError.urlKey
            )
        }
    }

    /// Warns of URL options that are ignored because PostgreSQL's JDBC driver does not define them.
    func warnOfIgnoredOptions(_ log: Logger) {
        for name in ignoredOptions {
            log.warning("\(JDBCError.urlKey): ignoring \(name), which is not a driver option")
        }
    }

    /// Returns a part of the URL, or throws if it contains `password=` because of a wrong
    /// separator. Error messages could otherwise quote the password.
    private static func withoutPassword(_ part: String) throws(JDBCError) -> String {
        guard part.lowercased().contains("password=") else { return part }
        throw JDBCError("the options must follow a ? and be separated by &")
    }

    /// Splits at the first separator. If there is none, the second part is empty.
    private static func split(
        _ bytes: some Collection<UInt8>, at separator: Unicode.Scalar
    ) -> (Substring.UTF8View, Substring.UTF8View) {
        let first = bytes.prefix { $0 != UInt8(ascii: separator) }
        let second = bytes.dropFirst(first.count + 1)
        return (
            String(decoding: first, as: UTF8.self)[...].utf8,
            String(decoding: second, as: UTF8.self)[...].utf8
        )
    }
}

/// An invalid JDBC URL, driver option or table selection.
struct JDBCError: Error, CustomStringConvertible {
    /// The config key of the URL.
    static let urlKey = "connection.url"

    let description: String
    /// The config key that caused the error.
    let key: String

    /// - Parameter key: nil for the URL.
    init(_ description: String, key: String? = nil) {
        self.description = description
        self.key = key ?? Self.urlKey
    }

    /// The error as validation reports it.
    var validationError: (key: String, error: String) { (key, "\(key): \(description)") }
}
