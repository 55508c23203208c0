import KafkaConfig
import KafkaText

/// The configs of one broker, by their source. A value that the broker hides is empty.
package struct BrokerLayers: Sendable {
    package let id: Int32
    /// The dynamic configs of this broker.
    package var own: [String: String] = [:]
    /// The dynamic configs of all brokers.
    package var shared: [String: String] = [:]
    /// The configs of the broker's file.
    package var file: [String: String] = [:]
    package var defaults: [String: String] = [:]

    package init(id: Int32) { self.id = id }

    /// Returns the effective value of a broker config.
    func text(_ key: String) -> String? { own[key] ?? shared[key] ?? file[key] ?? defaults[key] }

    /// Returns the value of a topic config for the topics that do not set it; nil if it is invalid.
    func inherited(_ key: String) -> ConfigValue? {
        for layer in [own, shared, file, defaults] {
            for synonym in TopicConfigs.synonyms(key) {
                guard let text = layer[synonym.name] else { continue }
                return BrokerConfigs.definition(synonym.name)?.value(text).map(synonym.convert)
            }
        }
        return TopicConfigs.definition(key)?.value(nil)
    }

    /// Makes a change, if it concerns this broker.
    mutating func apply(_ action: ClusterPlan.Action) {
        guard case .configure(.broker(let target), let updates) = action else { return }
        for (key, setting) in updates {
            if target == nil { shared[key] = setting?.value }
            if target == id { own[key] = setting?.value }
        }
    }

    /// The security protocol and SASL mechanism with which the broker connects to other brokers,
    /// and to the controllers.
    var nodeLogins: [(security: String, mechanism: String?)] {
        func security(of listener: String) -> String {
            let entries = text("listener.security.protocol.map")?.uppercased().listParts() ?? []
            let start = listener.javaTrimmed.uppercased() + ":"
            let found = entries.lazy.compactMap { $0.javaTrimmed.droppingBytePrefix(start) }.first
            return found.map { String($0).javaTrimmed } ?? "PLAINTEXT"
        }
        let brokers =
            text("inter.broker.listener.name").map(security)
            ?? text("security.inter.broker.protocol")?.javaTrimmed.uppercased() ?? "PLAINTEXT"
        let listener = text("controller.listener.names")?.listParts().first ?? ""
        let controllers = security(of: String(listener))
        return [(brokers, "inter.broker"), (controllers, "controller")].map { security, peer in
            let mechanism = text("sasl.mechanism.\(peer).protocol")?.javaTrimmed
            return (security, security.hasPrefix("SASL") ? mechanism : nil)
        }
    }
}

extension ConfigDefinition {
    /// Parses a value, or the default for nil. Returns nil if there is none or it is invalid.
    func value(_ text: String?) -> ConfigValue? {
        (text ?? defaultValue).flatMap { try? parse($0) }
    }
}
