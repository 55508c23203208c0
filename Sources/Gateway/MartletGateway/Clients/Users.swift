import RESTCore

/// Authenticates users, and keeps the clients of those who have sent a request recently.
struct Users: Sendable {
    private let access: ClientAccess
    private let credentials: CredentialCheck
    /// The cached Kafka clients, by user credentials. The nil key holds the gateway's own clients.
    private let table: IdleTable<BasicCredentials?, UserClients>

    init(_ access: ClientAccess, idleTimeout: Duration) {
        self.access = access
        credentials = CredentialCheck(access)
        table = IdleTable(timeout: idleTimeout) { await $0.close() }
    }

    /// Verifies a user's credentials, then lends the user's clients to `body`.
    ///
    /// - Throws: 401 for missing or rejected credentials; otherwise the error of `body`.
    func acting<Value: Sendable>(
        for login: BasicCredentials?, _ body: (UserClients) async throws -> Value
    ) async throws -> Value {
        try access.check(login)
        // Evict cached clients whose credentials were rejected, so that they are checked again: the
        // password may have been restored since.
        if access.authenticatesUsers { table.evict(login) { $0.authentication.isRejected } }
        guard let clients = table.enter(login, orAdd: { newClients(login) }) else {
            throw RESTError(503, "The gateway is stopping")
        }
        defer { table.leave(login) }
        do {
            try await clients.authentication.verify()
            return try await body(clients)
        } catch {
            let wasNeverValid = access.authenticatesUsers && !clients.authentication.wasAccepted
            if wasNeverValid || RESTService.restError(error).status == 401 {
                table.evict(login) { $0 === clients }
            }
            throw error
        }
    }

    private func newClients(_ login: BasicCredentials?) -> UserClients {
        guard access.authenticatesUsers else {
            return UserClients(access, login, .init(check: nil))
        }
        let authentication = Authentication { [credentials] () async throws(RESTError) in
            try await credentials.run(login)
        }
        return UserClients(access, login, authentication)
    }

    func closeAll() async { await table.closeAll() }
}
