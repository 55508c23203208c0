import ClientCore
import HTTPListening
public import Logging
import NIOCore
import RESTCore

/// A door for HTTP to a Kafka cluster. It makes no client and sets no timer before the first
/// request.
///
///     let gateway = try Gateway(settings, log: log)
///     print(gateway.url)
///     await gateway.stop()
public final class Gateway: Sendable {
    let listener: HTTPListener
    let api: RESTService
    private let parts: [GatewayPart]
    private let address: HTTPAddress

    /// Begins to listen.
    ///
    /// - Parameter fallsBack: whether a free port will do where that of the settings is taken.
    /// - Throws: `GatewayFailure`, `ClientError.invalidSetting`.
    public init(_ settings: GatewaySettings, fallsBack: Bool = false, log: Logger) throws {
        guard settings.address.isEncrypted == (settings.tls != nil) else {
            throw GatewayFailure(
                reason: "\(settings.address.url): https, and only that, needs a certificate.")
        }
        let access = try ClientAccess(settings.properties, log: log)
        let registry = GatewayPart.registry(access)
        let api = RESTService(settings, access, registry, log: log)
        let parts = [registry, GatewayPart.console(api)]
        (self.api, self.parts) = (api, parts)
        let responder = GatewayResponder(settings, parts, api, log)
        let tls = settings.tls.map { tls in { @Sendable in tls.context(log) } }
        func listen(_ port: Int) throws -> HTTPListener {
            try HTTPListener(
                host: settings.address.host, port: port, threads: System.coreCount, tls: tls,
                responder, logger: log
            ) {
                log.debug("\($0) ended: \($1)")
            }
        }
        var address = settings.address
        do { listener = try listen(address.port) } catch {
            let failure = GatewayFailure(
                reason: "The gateway cannot listen on \(address.url): \(error.reason). Set another "
                    + "port.")
            guard fallsBack else { throw failure }
            do { listener = try listen(0) } catch { throw failure }
        }
        address.port = listener.port
        self.address = address
    }

    /// Where it listens: `http://localhost:8082`.
    public var url: String { address.url }

    /// Ends all requests and clients.
    public func stop() async {
        do { try listener.close() } catch { api.log.warning("the gateway's listener: \(error)") }
        await api.stop()
        for part in parts { await part.close() }
    }
}

/// Why a gateway does not start.
public struct GatewayFailure: Error, CustomStringConvertible {
    let reason: String
    public var description: String { reason }
}
