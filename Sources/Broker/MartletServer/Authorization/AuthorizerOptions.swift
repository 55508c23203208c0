import BrokerCore
import Foundation
import KafkaConfig
import KafkaSecurity
import KafkaText

extension Authorizer.Settings {
    /// The class name that enables ACLs in an Apache Kafka configuration.
    static let className = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

    /// Reads the authorizer settings from a node's configuration; `nil` if no authorizer is
    /// configured.
    ///
    /// - Throws: `NodeError` with the key, its value and the remedy.
    init?(_ config: BrokerConfig) throws(NodeError) {
        guard let name = config.text(.authorizerClassName), !name.isEmpty else { return nil }
        guard name == Self.className else {
            throw NodeError(
                "authorizer.class.name is set to \(name), but custom authorizers are not "
                    + "supported, so its rules would not be enforced. Set it to "
                    + "\(Self.className) to use ACLs, or remove authorizer.class.name to start "
                    + "without authorization")
        }
        self.init()
        let texts = config.staticConfigs.texts
        // The separator is `;`, because distinguished names may contain commas.
        for entry in (texts["super.users"] ?? "").splitScalars(separator: ";") {
            let text = entry.trimmingCharacters(in: .whitespaces)
            guard !text.isEmpty else { continue }
            guard let user = Principal(text) else {
                throw NodeError(
                    "super.users contains '\(text)', which has no principal type: write "
                        + "User:\(text), and separate principals with semicolons")
            }
            superUsers.insert(user)
        }
        let key = "allow.everyone.if.no.acl.found"
        switch (texts[key] ?? "").trimmingCharacters(in: .whitespaces).lowercased() {
        case "true": allowsWithoutRules = true
        case "false", "": allowsWithoutRules = false
        default: throw NodeError("\(key) must be true or false, not '\(texts[key] ?? "")'")
        }
    }
}
