import BrokerCore
import KafkaCredentials
import KafkaSecurity
import KafkaText
import NIOConcurrencyHelpers

/// Authenticates clients that have a Kerberos 5 ticket for this service (RFC 4752).
///
/// The exchange has three steps: tokens until both sides are authenticated, the server's offer of
/// no security layer (encryption is left to TLS), and the client's acceptance.
final class KerberosServer: @unchecked Sendable {
    // Sendable: `exchanges` is guarded by `lock`, which also serializes calls into the library.
    private let library: KerberosLibrary
    private let lock = NIOLock()
    private var exchanges: [ConnectionID: Exchange] = [:]

    private struct Exchange {
        enum Step { case tickets, offer, consent }
        var context: KerberosLibrary.Handle?
        var step = Step.tickets
        var client = ""
    }

    /// The GSSAPI message in which the server offers no SASL security layer and a maximum message
    /// size of zero (RFC 4752).
    private static let offer: [UInt8] = [1, 0, 0, 0]

    /// - Throws: `NodeError` if the Kerberos library is not installed.
    init() throws(NodeError) {
        do throws(DataError) { library = try KerberosLibrary(.ofProcess) } catch {
            throw NodeError("\(error)")
        }
    }

    /// Processes a client's GSSAPI message, with its listener's keytab and principal mapping rules.
    /// Returns the next challenge, the authenticated user or the reason for rejection.
    func check(
        _ message: [UInt8], of connection: ConnectionID, _ settings: KerberosSettings
    ) -> VerificationResult {
        lock.withLock {
            // Select this listener's keytab before each message, because the Kerberos library has
            // only one keytab setting for the whole process.
            _ = library.register(settings.keytab)
            var exchange = exchanges.removeValue(forKey: connection) ?? Exchange()
            let verdict = take(message, &exchange, settings.names)
            if case .challenge = verdict {
                exchanges[connection] = exchange
            } else {
                end(&exchange)
            }
            return verdict
        }
    }

    /// Releases the GSS-API context of a connection that closed before it finished authenticating.
    func forget(_ connection: ConnectionID) {
        lock.withLock {
            if var exchange = exchanges.removeValue(forKey: connection) { end(&exchange) }
        }
    }

    private func end(_ exchange: inout Exchange) {
        var minor: KerberosLibrary.Status = 0
        if exchange.context != nil { _ = library.deleteContext(&minor, &exchange.context, nil) }
    }

    private func take(
        _ message: [UInt8], _ exchange: inout Exchange, _ rules: KerberosNames
    ) -> VerificationResult {
        switch exchange.step {
        case .tickets: accept(message, &exchange)
        case .offer: offer(&exchange)
        case .consent: finish(message, exchange, rules)
        }
    }

    private func accept(_ message: [UInt8], _ exchange: inout Exchange) -> VerificationResult {
        var minor: KerberosLibrary.Status = 0
        var source: KerberosLibrary.Handle?
        var context = exchange.context
        let (major, response) = library.receiving { output in
            library.lending(message) { input in
                library.accept(
                    &minor, &context, nil, input, nil, &source, nil, output, nil, nil, nil)
            }
        }
        exchange.context = context
        defer {
            var ignored: KerberosLibrary.Status = 0
            if source != nil { _ = library.releaseName(&ignored, &source) }
        }
        guard major <= KerberosLibrary.continueNeeded else {
            return .refused(
                reason: "the Kerberos ticket was rejected: \(library.reason(major, minor))")
        }
        if major == KerberosLibrary.continueNeeded { return .challenge(response) }
        let (_, name) = library.receiving { library.displayName(&minor, source, $0, nil) }
        exchange.client = String(decoding: name, as: UTF8.self)
        exchange.step = .offer
        return response.isEmpty ? offer(&exchange) : .challenge(response)
    }

    private func offer(_ exchange: inout Exchange) -> VerificationResult {
        switch library.wrapped(Self.offer, in: exchange.context) {
        case .failure(let error): return .refused(reason: error.description)
        case .success(let offer):
            exchange.step = .consent
            return .challenge(offer)
        }
    }

    private func finish(
        _ message: [UInt8], _ exchange: Exchange, _ rules: KerberosNames
    ) -> VerificationResult {
        guard case .success(let choice) = library.unwrapped(message, in: exchange.context),
            choice.count >= 4, choice[0] == Self.offer[0]
        else {
            return .refused(
                reason: "the client requested a SASL security layer that this broker does not offer"
            )
        }
        let identity = String(decoding: choice.dropFirst(4), as: UTF8.self)
        guard identity.isEmpty || identity.hasSameBytes(as: exchange.client) else {
            return .refused(
                reason: "\(exchange.client) requested the authorization ID of another user")
        }
        guard let user = rules.user(of: exchange.client) else {
            return .refused(
                reason:
                    "no rule in sasl.kerberos.principal.to.local.rules matches \(exchange.client)")
        }
        return .accepted(AuthenticatedClient(Principal(user: user)), [])
    }
}
