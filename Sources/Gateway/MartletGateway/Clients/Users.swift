import RESTCore

/// The clients of those who have asked lately.
struct Users: Sendable {
    private let access: ClientAccess
    private let table: IdleTable<Login?, UserClients>

    init(_ access: ClientAccess, idleTimeout: Duration) {
        self.access = access
        table = IdleTable(timeout: idleTimeout) { await $0.close() }
    }

    /// Lends the clients of a user, which stay at least as long.
    func acting<Value: Sendable>(
        for login: Login?, _ body: (UserClients) async throws -> Value
    ) async throws -> Value {
        try access.check(login)
        var clients = table.enter(login)
        while clients == nil {
            // Another request may have been faster.
            guard table.add(login, UserClients(access, login)) || table.count > 0 else {
                throw RESTError(503, "The gateway is stopping")
            }
            clients = table.enter(login)
        }
        guard let clients else { throw RESTError(503, "The gateway is stopping") }
        defer { table.leave(login) }
        do { return try await body(clients) } catch {
            // Nobody comes back to clients that cannot log in.
            if RESTService.refusal(error).status == 401 { _ = await table.remove(login) }
            throw error
        }
    }

    func closeAll() async { await table.closeAll() }
}
