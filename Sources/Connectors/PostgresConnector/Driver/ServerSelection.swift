import KafkaText
import PostgresWire

extension PostgresConnection {
    /// Connects to the first available server that matches `targetServerType`, and authenticates.
    ///
    /// - Parameter isReplication: whether to open a replication connection, for streaming the WAL.
    /// - Throws: `PostgresError`, which is retriable if any server may become suitable.
    static func open(
        _ address: PostgresAddress, isReplication: Bool = false
    ) async throws -> PostgresConnection {
        let connection = try await chooseServer(address, isReplication)
        if !isReplication, let statements = address.initialStatements {
            try await connection.query(statements)
        }
        return connection
    }

    private static func chooseServer(
        _ address: PostgresAddress, _ isReplication: Bool
    ) async throws -> PostgresConnection {
        var failures: [PostgresError] = []
        var fallback: PostgresConnection?
        for server in address.balancesLoad ? address.servers.shuffled() : address.servers {
            do {
                let connection = try await open(server, of: address, isReplication: isReplication)
                guard !isReplication, let seeksPrimary = address.target.seeksPrimary,
                    try await connection.isPrimary() != seeksPrimary
                else { return connection }
                if address.target.hasFallback { fallback = fallback ?? connection }
                failures.append(.disconnected("\(server) does not match targetServerType"))
            } catch let error as PostgresError {
                failures.append(error)
            }
        }
        if let fallback { return fallback }
        throw summary(of: failures)
    }

    /// Returns the error to report when no server could be used.
    private static func summary(of failures: [PostgresError]) -> PostgresError {
        // Replicas share their passwords, so no other server would accept a wrong one.
        if let wrongPassword = failures.first(where: { $0.code == "28P01" }) {
            return wrongPassword
        }
        if let first = failures.first,
            failures.count == 1 || !failures.contains(where: \.isRetriable)
        {
            return first
        }
        let reasons = failures.map { failure in
            if case .disconnected(let reason) = failure { reason } else { failure.description }
        }
        return .disconnected(reasons.joined(separator: "; "))
    }

    private func isPrimary() async throws -> Bool {
        // Ignore a read-only setting that comes from this client: the `readOnly` option sets it on
        // a primary, too.
        let rows = try await query(
            """
            SELECT pg_is_in_recovery() OR (setting = 'on' AND source <> 'client')
            FROM pg_settings WHERE name = 'default_transaction_read_only'
            """)
        return rows.first?.isTrue(0) == false
    }
}

extension PostgresAddress {
    /// The config keys to which validation attributes a failed connection.
    struct Keys {
        var server = JDBCError.urlKey
        var user = "connection.user"
        var password = "connection.password"
        var database = JDBCError.urlKey
    }

    /// The longest wait for a server in each step of a validation.
    private static let validationTimeoutSeconds: Int64 = 20

    /// Connects and authenticates, for validation. Returns the failure, if any, with its key.
    func connectionErrors(_ keys: Keys = Keys()) async -> [(key: String, error: String)] {
        var address = self
        let limit = Self.validationTimeoutSeconds
        address.connectTimeoutSeconds = min(connectTimeoutSeconds, limit)
        address.loginTimeoutSeconds = min(loginTimeoutSeconds ?? limit, limit)
        address.socketTimeoutSeconds = limit
        address.initialStatements = nil
        do {
            _ = try await PostgresConnection.open(address)
            return []
        } catch {
            let key = (error as? PostgresError).map { self.key(of: $0, keys) } ?? keys.server
            return [(key, "\(key): \(error)")]
        }
    }

    private func key(of error: PostgresError, _ keys: Keys) -> String {
        if case .login(let reason) = error, reason.contains("password") {
            return passwordKey ?? keys.password
        }
        switch error.code {
        case "28P01": return passwordKey ?? keys.password
        case "28000": return userKey ?? keys.user
        case "3D000": return keys.database
        default: return keys.server
        }
    }
}
