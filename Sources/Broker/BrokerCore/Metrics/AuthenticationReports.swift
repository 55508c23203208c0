import BrokerMetrics

/// Counts and logs the outcomes of TLS and SASL authentication.
extension BrokerLoop {
    /// Counts a connection's TLS handshake. On a SASL listener, only SASL counts as a success.
    public func handshakeEnded(_ id: ConnectionID, succeeded: Bool) {
        guard let connection = connections[id], !succeeded || connection.login == nil else {
            return
        }
        meter.count(succeeded ? .succeeded : .failed, on: connection.listener)
    }

    /// Counts a successful SASL exchange.
    ///
    /// - Parameter isRenewal: whether the connection already had a session.
    func reportAuthenticated(_ context: RequestContext, isRenewal: Bool) {
        meter.count(isRenewal ? .reauthenticated : .succeeded, on: context.listener)
    }

    /// Counts and logs a failed SASL exchange. Call it before delaying the response, so that a
    /// client cannot avoid the report by disconnecting.
    ///
    /// - Parameter isRenewal: whether the connection already had a session.
    func reportAuthenticationFailure(_ reason: String, _ context: RequestContext, isRenewal: Bool) {
        meter.count(isRenewal ? .reauthenticationFailed : .failed, on: context.listener)
        let event = SecurityEvent.authenticationFailed(
            address: context.clientAddress, listener: context.listener, reason: reason)
        emit(.report(.security(event)))
    }
}
