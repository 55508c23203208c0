import BrokerCore
import KafkaConfig
import Logging
import MartletGateway
import RESTCore

/// The gateway that a node has (`martlet.gateway.listener`).
struct GatewayPlan {
    private let address: HTTPAddress
    /// Whether nobody asked for this very port.
    private let isDefault: Bool
    private let config: BrokerConfig

    /// Nil for a node without one.
    ///
    /// - Parameter isDefault: whether the node was started without a file.
    /// - Throws: `Failure` for an address that is none.
    init?(_ config: BrokerConfig, isDefault: Bool) throws(Failure) {
        let key = "martlet.gateway.listener"
        self.config = config
        guard let text = config.text(key) else {
            guard isDefault else { return nil }
            address = .standard
            self.isDefault = true
            return
        }
        guard !text.isEmpty else { return nil }
        do throws(RESTError) { address = try HTTPAddress(text) } catch {
            throw Failure("Invalid value \(text) for configuration \(key): \(error.message).")
        }
        self.isDefault = false
    }

    /// Starts it, beside a node that serves. One that cannot be had keeps no node from its work.
    ///
    /// - Parameter listeners: those of the node, with their ports.
    func start(for listeners: [NodeOptions.Listener], _ console: Console) -> Gateway? {
        guard let properties = properties(listeners) else { return nil }
        let log = Logger(label: "martlet.gateway")
        var settings = GatewaySettings(address, properties: properties)
        settings.allowedOrigins = config.listIfSet("martlet.gateway.allowed.origins") ?? []
        settings.version = Version.text
        do {
            if address.isEncrypted {
                // Kafka's clients are asked for certificates; who uses the gateway logs in.
                settings.tls = try ListenerTLS {
                    $0 == "ssl.client.auth" ? nil : config.text($0)
                }
            }
            let gateway = try Gateway(settings, fallsBack: isDefault, log: log)
            gateway.giveWay()
            console.print("The REST API is at \(gateway.url)")
            return gateway
        } catch {
            log.error("no REST API: \(error)")
            return nil
        }
    }

    /// How clients of the gateway reach the node: by a listener with logins where there is one, so
    /// that users are who they are to Kafka.
    private func properties(_ listeners: [NodeOptions.Listener]) -> [String: String]? {
        let guarded = listeners.first { config.usesSASL($0) }
        return (guarded ?? listeners.first).map { config.clientProperties($0) }
    }
}
