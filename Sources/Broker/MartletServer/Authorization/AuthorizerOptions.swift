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
        guard let name = config.text("authorizer.class.name"), !name.isEmpty else { return nil }
        guard name == Self.className else {
            throw NodeError(
                "authorizer.class.name is set to \(name), which this version does not run: users "
                    + "could do what it is there to forbid. Set it to \(Self.className) for access "
                    + "rules, or take authorizer.class.name out to start without any")
        }
        self.init()
        let texts = config.staticConfigs.texts
        // The separator is `;`, because distinguished names may contain commas.
        for entry in (texts["super.users"] ?? "").splitScalars(separator: ";") {
            let text = entry.trimmingCharacters(in: .whitespaces)
            guard !text.isEmpty else { continue }
            guard let user = Principal(text) else {
                throw NodeError(
                    "super.users has '\(text)', which has no type: write User:\(text), and "
                        + "semicolons between users")
            }
            superUsers.insert(user)
        }
        let key = "allow.everyone.if.no.acl.found"
        switch (texts[key] ?? "").trimmingCharacters(in: .whitespaces).lowercased() {
        case "true": allowsWithoutRules = true
        case "false", "": allowsWithoutRules = false
        default: throw NodeError("\(key) is '\(texts[key] ?? "")'; it is true or false")
        }
    }
}
