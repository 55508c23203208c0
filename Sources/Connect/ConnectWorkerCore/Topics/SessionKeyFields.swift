import ConnectCore
import KafkaText

/// The encoding of a session key in the config topic.
extension SessionKey {
    var fields: ConnectMap {
        [
            "key": .string(Base64.encode(key)), "algorithm": .string(algorithm),
            "creation-timestamp": .int64(createdMs),
        ]
    }

    init?(_ fields: ConnectMap) {
        guard let text = fields["key"]?.string, let key = Base64.decode(text),
            let algorithm = fields["algorithm"]?.string,
            let created = fields["creation-timestamp"]?.integer
        else { return nil }
        self.init(key: key, algorithm: algorithm, createdMs: created)
    }
}
