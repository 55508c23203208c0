/// Keys that several plugins declare alike.
extension PluginKey {
    /// The license keys of Confluent's commercial connectors.
    package static let confluentLicense = irrelevant("confluent.*", "No license is needed.")

    /// Returns the TLS keys of a Java HTTP client, except those for the locations and passwords of
    /// its stores and for host name verification, which the plugin implements.
    ///
    /// - Parameter prefix: the text before `keystore.type` and the like, such as `https.ssl.`.
    package static func tlsOptions(prefix: String) -> [PluginKey] {
        let stores = ["keystore.type", "truststore.type"].map {
            irrelevant(prefix + $0, "The format of a store is detected from its content.")
        }
        let providers = [
            "protocol", "provider", "keymanager.algorithm", "trustmanager.algorithm",
            "secure.random.implementation",
        ].map { irrelevant(prefix + $0, "It selects an implementation of Java's TLS library.") }
        let inline = ["keystore.key", "keystore.certificate.chain", "truststore.certificates"].map {
            unsupported(prefix + $0, instead: "Use a PEM file as the key store or trust store")
        }
        let offered = "The client offers TLS 1.2 and 1.3 with its default cipher suites"
        let protocols = ["TLSv1.2,TLSv1.3", "TLSv1.3,TLSv1.2", "TLSv1.2", "TLSv1.2,TLSv1.1,TLSv1"]
        let handshake = [
            unsupported(prefix + "enabled.protocols", accepts: protocols, instead: offered),
            unsupported(prefix + "cipher.suites", instead: offered),
            unsupported(prefix + "engine.factory.class", instead: offered),
        ]
        return stores + providers + inline + handshake
    }
}

/// The keys that the worker declares for every connector or sink, and that connectors also read.
package enum CommonKeys {
    /// The heading under which tools display the general keys.
    package static let commonGroup = "Common"
    /// The heading under which tools display the keys of error handling.
    package static let errorGroup = "Error Handling"

    /// `topics`
    package static let topics = TypedKey(
        "topics", .list, default: [], allowed: .list(of: [], allowsEmpty: true),
        importance: .high,
        group: commonGroup, displayName: "Topics", "The topics to consume.")
    /// `errors.tolerance`
    package static let errorTolerance = TypedKey(
        "errors.tolerance", .string, default: "none", allowed: .oneOf(["none", "all"]),
        group: errorGroup, displayName: "Error Tolerance",
        "How to handle a record that cannot be processed: none fails the task, all skips "
            + "the record."
    )
    /// `errors.deadletterqueue.topic.name`
    package static let deadLetterTopic = TypedKey(
        "errors.deadletterqueue.topic.name", .string, default: "", group: errorGroup,
        displayName: "Dead Letter Queue Topic Name",
        "The dead letter queue topic for records that cannot be processed. Empty disables "
            + "the dead letter queue."
    )

    /// Returns whether a connector skips the records that it cannot process.
    package static func toleratesErrors(_ config: [String: String]) -> Bool {
        errorTolerance.verbatim(in: config) == "all"
    }

    /// Returns whether a sink writes the records that it cannot process to a dead letter queue.
    package static func hasDeadLetters(_ config: [String: String]) -> Bool {
        toleratesErrors(config) && !deadLetterTopic.verbatim(in: config).isEmpty
    }
}
