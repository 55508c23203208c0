import ClientCore
import KafkaTLS
import KafkaText
import ListeningSockets
import MartletHTTPServer
import NIOCore
import RESTCore
public import Logging

/// An HTTP gateway to a Kafka cluster. Before the first request, it only samples the cluster for
/// the console's charts, and not even that if users have to authenticate.
///
///     let gateway = try Gateway(settings, log: log)
///     print(gateway.url)
///     await gateway.stop()
public final class Gateway: Sendable {
    let listener: HTTPListener
    let api: RESTService
    private let parts: [GatewayPart]
    private let catalog: CatalogService
    private let address: HTTPListenerAddress

    /// Binds the address of `settings` and starts serving.
    ///
    /// - Throws: `GatewayFailure`, `ClientError.invalidSetting`.
    public convenience init(_ settings: GatewaySettings, log: Logger) throws {
        let socket: BoundSocket
        do throws(ListenFailure) { socket = try .listening(on: settings.address) } catch {
            throw GatewayFailure(reason: "The gateway \(error)")
        }
        try self.init(settings, socket: socket, log: log)
    }

    /// Starts serving the connections of `socket`, which is bound to the address of `settings`.
    ///
    /// - Throws: `GatewayFailure`, `ClientError.invalidSetting`.
    package init(_ settings: GatewaySettings, socket: BoundSocket, log: Logger) throws {
        let access = try Self.access(settings, log: log)
        let prefix = try Self.prefix(settings)
        var settings = settings
        settings.pathPrefix = prefix.text
        let registry = GatewayPart.registry(access)
        let api = RESTService(settings, access, registry, log: log)
        let console = GatewayPart.console(api)
        let parts = [registry, console]
        self.api = api
        self.parts = parts
        catalog = CatalogService(api)
        let responder = try GatewayResponder(settings, prefix, parts, catalog, api, log)
        let tls = settings.tls.map { tls in { @Sendable in tls.context(log) } }
        listener = try HTTPListener(
            socket: socket, threads: System.coreCount, tls: tls, responder, logger: log
        ) {
            log.debug("Request \($0) failed: \($1.reason)")
        }
        var address = settings.address
        address.port = socket.port
        self.address = address
        console.startSampling(log)
    }

    /// Throws the error that a gateway with these settings would fail to start with.
    package static func validate(_ settings: GatewaySettings, log: Logger) throws {
        _ = (try access(settings, log: log), try prefix(settings))
    }

    private static func prefix(_ settings: GatewaySettings) throws(GatewayFailure) -> PathPrefix {
        do { return try PathPrefix(settings.pathPrefix) } catch {
            throw GatewayFailure(
                reason: "Invalid path prefix \(settings.pathPrefix) (martlet.gateway.path.prefix "
                    + "or --path-prefix): \(error.message).")
        }
    }

    private static func access(_ settings: GatewaySettings, log: Logger) throws -> ClientAccess {
        guard settings.address.isEncrypted == (settings.tls != nil) else {
            throw GatewayFailure(
                reason:
                    "Invalid gateway listener \(settings.address.url): an https listener needs a "
                    + "certificate, and an http listener must not have one.")
        }
        return try ClientAccess(settings.properties, log: log)
    }

    /// The URL on which the gateway listens, such as `http://localhost:8082`.
    public var url: String { address.url }

    /// Ends all requests and closes all clients.
    public func stop() async {
        do { try listener.close() } catch {
            api.log.warning("Cannot close the gateway's listener: \(error.reason)")
        }
        await catalog.close()
        await api.stop()
        for part in parts { await part.close() }
    }
}

/// The reason why a gateway failed to start.
public struct GatewayFailure: Error, CustomStringConvertible {
    let reason: String
    public var description: String { reason }
}
