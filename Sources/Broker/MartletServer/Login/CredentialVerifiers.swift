import BrokerCore
import BrokerMetrics
import KafkaSecurity
import Synchronization

/// Verifies the SASL credentials that cannot be checked on an event loop: OAuth bearer tokens and
/// Kerberos tickets.
final class CredentialVerifiers: Sendable {
    private struct State {
        /// The token verifier of each listener, with the task that refreshes its keys.
        var tokens: [String: (verifier: TokenVerifier, refresh: Task<Void, Never>)] = [:]
        var kerberos: [String: KerberosSettings] = [:]
        var kerberosServer: KerberosServer?
    }
    private let state = Mutex(State())
    private let pool: IOThreads
    private let log: EventLog

    /// - Throws: `NodeError` if the system lacks a library that a mechanism needs.
    init(_ options: SaslOptions, _ pool: IOThreads, _ log: EventLog) throws(NodeError) {
        self.pool = pool
        self.log = log
        try update(options)
    }

    deinit { stop() }

    /// Switches to new SASL settings. A listener whose OAuth token validation settings are
    /// unchanged keeps its cached signing keys.
    ///
    /// - Throws: `NodeError` if the system lacks a library; nothing has changed then.
    func update(_ options: SaslOptions) throws(NodeError) {
        var server = state.withLock { $0.kerberosServer }
        if server == nil, !options.kerberos.isEmpty { server = try KerberosServer() }
        state.withLock { [server] state in
            state.kerberosServer = server
            state.kerberos = options.kerberos
            for (listener, entry) in state.tokens
            where entry.verifier.rules != options.tokens[listener] {
                entry.refresh.cancel()
                state.tokens[listener] = nil
            }
            for (listener, rules) in options.tokens where state.tokens[listener] == nil {
                let verifier = makeVerifier(rules)
                state.tokens[listener] = (verifier, Task { await verifier.keys.keepFresh() })
            }
        }
    }

    private func makeVerifier(_ rules: TokenRules) -> TokenVerifier {
        TokenVerifier(rules) { [log] in
            log.report(.connection(.signingKeysNotLoaded(source: "\(rules.keys)", reason: $0)))
        }
    }

    /// Stops refreshing signing keys.
    func stop() {
        state.withLock { state in
            for entry in state.tokens.values { entry.refresh.cancel() }
        }
    }

    /// Verifies a client's bearer token or Kerberos message, and calls `then` with the result on
    /// any thread.
    func check(
        _ evidence: UnverifiedCredentials, of connection: ConnectionID, listener: String,
        then: @escaping @Sendable (VerificationResult) -> Void
    ) {
        let state = state.withLock { $0 }
        switch evidence {
        case .bearerToken(let token, let identity):
            guard let verifier = state.tokens[listener]?.verifier else {
                return then(.refused(reason: "OAUTHBEARER is not enabled on this listener"))
            }
            Task { then(await verifier.check(token.text, identity: identity)) }
        case .kerberos(let message):
            guard let server = state.kerberosServer, let settings = state.kerberos[listener] else {
                return then(.refused(reason: "GSSAPI is not enabled on this listener"))
            }
            // Verify the ticket on an I/O thread: it may block, because Kerberos keeps its replay
            // cache of used tickets in a file.
            pool.submit { _ in then(server.check(message, of: connection, settings)) }
        }
    }

    /// Releases the unfinished Kerberos exchange of a closed connection, if it has one.
    func forget(_ connection: ConnectionID) {
        state.withLock { $0.kerberosServer }?.forget(connection)
    }
}
