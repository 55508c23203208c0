import KafkaProtocol
import KafkaWire

/// Decides when a client without SASL settings checks whether the listener requires SASL.
///
/// Such a listener responds to ApiVersions and closes the connection on the next request, just like
/// a broker that is shutting down. Only the response to a SaslHandshake distinguishes the two.
struct SaslProbe {
    /// The number of connections that brokers closed with a request in flight; `nil` once a broker
    /// has responded to one.
    private var droppedRequests: Int? = 0

    /// Whether the next connection starts with a SaslHandshake.
    var isDue: Bool { droppedRequests ?? 0 >= 3 }

    /// Records that a broker closed a connection instead of responding.
    mutating func requestWasDropped() { droppedRequests? += 1 }

    /// Records that the listener does not require SASL.
    mutating func ruleOut() { droppedRequests = nil }
}

extension Network {
    /// Sends a SaslHandshake without a mechanism if a probe is due, right after version
    /// negotiation. Returns whether it did.
    mutating func sendSaslProbe(to key: NodeKey) -> Bool {
        guard settings.sasl == nil, saslProbe.isDue, let now = nodes[key]?.lastUsed,
            let version = version(of: .saslHandshake, key)
        else { return false }
        do throws(WireError) {
            try write(
                SaslHandshakeRequest(mechanism: ""), version: version, to: key, purpose: .saslProbe,
                deadline: now + settings.requestTimeout, now: now)
        } catch { preconditionFailure("an empty SaslHandshake request cannot be encoded") }
        return true
    }

    /// Fails the connection if the response lists SASL mechanisms, and otherwise starts to use it.
    mutating func takeSaslProbe(
        _ frame: [UInt8], _ version: Int16, from key: NodeKey, _ now: ClientInstant
    ) {
        // The header of every SaslHandshake response is the correlation ID alone.
        let body = Array(frame.dropFirst(4))
        guard let response = try? SaslHandshakeResponse(decoding: body, version: version),
            response.errorCode == KafkaError.unsupportedSaslMechanism.rawValue
        else {
            saslProbe.ruleOut()
            return becomeReady(key)
        }
        let reason =
            "the listener of \(key) requires SASL; set security.protocol to "
            + "\(settings.tls == nil ? "SASL_PLAINTEXT" : "SASL_SSL"), sasl.mechanism to one of "
            + "\(response.mechanisms.sorted().joined(separator: ", ")), and sasl.jaas.config"
        reject(key, .security(.noCredentials(reason)), now: now)
    }
}
