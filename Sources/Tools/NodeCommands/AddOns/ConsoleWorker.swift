import KafkaConfig
import KafkaText
import Logging

extension BrokerConfig {
    /// Returns the URL of the node's Connect worker, or nil if its console may not use one.
    ///
    /// - Parameters:
    ///   - gateway: the address on which the console is served.
    ///   - authenticatesUsers: whether the gateway connects to a SASL listener.
    func workerURL(
        forConsoleAt gateway: HTTPListenerAddress, authenticatesUsers: Bool, _ log: Logger
    ) -> String? {
        guard flag(.martletConnectEnabled) else { return nil }
        let key = "martlet.connect.listeners"
        let listeners = (staticConfigs.texts[key] ?? "http://localhost:8083").listParts()
            .compactMap { HTTPListenerAddress($0.javaTrimmed) }
        guard var worker = listeners.first(where: { !$0.isEncrypted && $0.port != 0 }) else {
            log.info("The console shows no connectors: \(key) has no http address with a port")
            return nil
        }
        // Connectors read and write the node's files, so the console must not open a worker that
        // accepts only local connections to anonymous users on the network.
        guard authenticatesUsers || gateway.address.isLoopback || !worker.address.isLoopback else {
            let reason = "it is open to the network without SASL, but \(key) is local"
            log.info("The console shows no connectors: \(reason)")
            return nil
        }
        if ["", "0.0.0.0", "::"].contains(worker.host) { worker.host = "localhost" }
        return worker.url
    }
}
