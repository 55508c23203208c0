/// How a TLS or SASL authentication ended, as Kafka's `socket-server-metrics` count it.
public enum AuthenticationOutcome: CaseIterable, Sendable {
    case succeeded
    case failed
    /// A SASL session was renewed (KIP-368).
    case reauthenticated
    case reauthenticationFailed
    /// The client sent a request after its SASL session had expired.
    case sessionExpired
}
