import KafkaConfig
import KafkaProtocol
import KafkaWire

extension Controller {
    /// Throws if the changes set a client key with which an older node would stop running the link.
    func checkClientKeys(_ changes: [String: String?], ofLink name: String) throws(DecisionFailure)
    {
        let keys = changes.filter { $0.value != nil && LinkConfigs.isLaterClientKey($0.key) }.keys
        guard let key = keys.min(), let node = node(lacking: SupportedFeatures.linkVerdicts) else {
            return
        }
        throw .init(
            .invalidConfig,
            "Link \(name): \(node) does not support \(key). Remove the key, or upgrade that node.")
    }
}
