import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaWire

extension API {
    static let saslHandshake = API(SaslHandshakeRequest.self, needs: .open) {
        SaslHandler(loop: $0).saslHandshake($1, $2)
    }
    static let saslAuthenticate = API(SaslAuthenticateRequest.self, needs: .open) {
        SaslHandler(loop: $0).saslAuthenticate($1, $2)
    }
}

/// SaslHandshake (key 17) and SaslAuthenticate (36): client authentication on SASL listeners
/// (KIP-43, KIP-152, KIP-368).
struct SaslHandler {
    unowned let loop: BrokerLoop

    func saslHandshake(_ request: SaslHandshakeRequest, _ context: RequestContext) {
        guard let login = loop.connections[context.connection]?.login, login.mayBegin else {
            return loop.respond(
                SaslHandshakeResponse(errorCode: KafkaError.illegalSaslState.rawValue), to: context)
        }
        endQuietPolls(before: context)
        var response = SaslHandshakeResponse(mechanisms: login.rules.mechanisms.map(\.rawValue))
        do throws(AuthenticationFailure) {
            try loop.connections.startExchange(
                login, mechanism: request.mechanism, isBare: context.apiVersion == 0)
            loop.respond(response, to: context)
        } catch {
            response.errorCode = KafkaError.unsupportedSaslMechanism.rawValue
            reject(login, error, response, context)
        }
    }

    /// Responds to a follower's quiet poll (ADR 48) when it re-authenticates. Responses leave in
    /// order, and the follower sends no fetch until it has authenticated.
    private func endQuietPolls(before context: RequestContext) {
        guard let connection = loop.connections[context.connection], connection.outstanding > 1
        else { return }
        for ticket in loop.delayed.tickets(of: context.connection) {
            FetchHandler(loop: loop).expire(ticket, onlyIfQuiet: true)
        }
    }

    func saslAuthenticate(_ request: SaslAuthenticateRequest, _ context: RequestContext) {
        guard let login = loop.connections[context.connection]?.login, login.isRunning else {
            let error = KafkaError.illegalSaslState
            return loop.respond(
                SaslAuthenticateResponse(errorCode: error.rawValue, errorMessage: error.message),
                to: context)
        }
        proceed(login, context) { () throws(AuthenticationFailure) in
            try login.take(request.authBytes, accounts(login, context), context)
        }
    }

    /// Processes a raw SASL message without a header, as sent after SaslHandshake version 0.
    func receivedHeaderless(_ frame: RawSpan, _ login: SaslAuthenticator, _ context: RequestContext)
    {
        let message = unsafe frame.withUnsafeBytes { unsafe Array($0) }
        proceed(login, context) { () throws(AuthenticationFailure) in
            try login.take(message, accounts(login, context), context)
        }
    }

    /// Resumes authentication after the client's credentials have been checked.
    func credentialsChecked(
        of connection: ConnectionID, _ verdict: VerificationResult, now: ClockReading
    ) {
        // The client may have disconnected.
        guard let login = loop.connections[connection]?.login, let context = login.checkedRequest
        else {
            return
        }
        proceed(login, context.at(now)) { () throws(AuthenticationFailure) in
            try login.take(verdict, now: now)
        }
    }

    private func accounts(_ login: SaslAuthenticator, _ context: RequestContext) -> ClusterAccounts
    {
        ClusterAccounts(login.rules, loop.view.controller, now: context.now.wallMs)
    }

    /// Runs one authentication step and acts on its result.
    private func proceed(
        _ login: SaslAuthenticator, _ context: RequestContext,
        _ take: () throws(AuthenticationFailure) -> SaslAuthenticator.Progress
    ) {
        let isBare = login.expectsHeaderlessMessage
        let isRenewal = login.session != nil
        do throws(AuthenticationFailure) {
            switch try take() {
            case .check(let evidence):
                loop.emit(
                    .checkCredentials(context.connection, listener: context.listener, evidence))
            case .respond(let bytes, let sessionMs):
                loop.connections.recordExchangeStep(of: context.connection, now: context.now)
                if let client = login.session?.client, sessionMs != nil {
                    loop.connections.authenticated(context.connection, as: client)
                    loop.emit(.loggedIn(context.connection))
                    loop.reportAuthenticated(context, isRenewal: isRenewal)
                }
                guard !isBare else {
                    return loop.finish(context, with: OutgoingResponse(encoded: bytes))
                }
                loop.respond(
                    SaslAuthenticateResponse(
                        errorMessage: nil, authBytes: bytes, sessionLifetimeMs: sessionMs ?? 0),
                    to: context)
            }
        } catch {
            let response = SaslAuthenticateResponse(
                errorCode: KafkaError.saslAuthenticationFailed.rawValue,
                errorMessage: error.clientMessage(for: login.currentMechanism))
            reject(login, error, isBare ? nil : response, context)
        }
    }

    /// Responds after a delay, which slows down password guessing, and closes the connection.
    private func reject(
        _ login: SaslAuthenticator, _ error: AuthenticationFailure, _ response: (any KafkaMessage)?,
        _ context: RequestContext
    ) {
        login.reject()
        loop.reportAuthenticationFailure("\(error)", context, isRenewal: login.session != nil)
        loop.after(login.rules.failureDelayMs, now: context.now) { loop, _ in
            guard loop.isConnected(context) else { return }
            if let response { loop.respond(response, to: context) }
            loop.close(
                context.connection, "authentication of \(context.clientAddress) failed: \(error)",
                isRoutine: true)
        }
    }

    /// Closes the connection unless it authenticates in time. If there are too many unauthenticated
    /// connections, closes the longest-idle one.
    func awaitAuthentication(of id: ConnectionID, _ login: SaslAuthenticator, now: ClockReading) {
        if let idlest = loop.connections.awaitAuthentication(of: id, now: now) {
            let configs = loop.view.controller.brokerConfigs
            loop.close(
                idlest,
                "evicted before authenticating, because martlet.unauthenticated.connections.max="
                    + "\(configs.number(.martletUnauthenticatedConnectionsMax)) was reached")
        }
        let limit = login.rules.timeoutMs
        loop.after(limit, now: now) { [weak login] loop, _ in
            guard let login, login.session == nil, let connection = loop.connections[id] else {
                return
            }
            loop.close(id, "\(connection.requester.host) did not authenticate within \(limit) ms")
        }
    }
}
