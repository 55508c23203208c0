import KafkaProtocol
import KafkaWire

/// Closes the fetch sessions on shutdown. A broker has a limited number of session slots, and keeps
/// an unclosed session for minutes (KIP-227).
extension ConsumerCore {
    /// The timeout for closing the sessions. It is twice the default fetch wait, because a broker
    /// finishes a pending fetch before it processes the next request.
    private static let closeTimeout = Duration.seconds(1)

    /// Stops fetching and starts the timeout for closing the sessions.
    mutating func endFetching(_ now: ClientInstant) { sessionsEnd = now + Self.closeTimeout }

    /// Closes the session with each connected broker, once its last fetch has completed.
    mutating func closeSessions(_ now: ClientInstant) {
        guard let sessionsEnd else { return }
        for broker in sessions.keys.sorted() {
            let key = NodeKey.broker(broker)
            guard now < sessionsEnd, network.nodes[key]?.isReady == true else {
                sessions[broker] = nil
                continue
            }
            guard fetches[broker]?.usesSession != true, !closingSessions.contains(broker) else {
                continue
            }
            guard let request = sessions[broker]?.closing,
                let version = network.version(of: .fetch, key), version >= 7
            else {
                sessions[broker] = nil
                continue
            }
            guard network.isReady(key, now: now) else { continue }
            closingSessions.insert(broker)
            network.send(request, version: version, to: key, .closeSession(broker), now: now)
        }
    }
}
