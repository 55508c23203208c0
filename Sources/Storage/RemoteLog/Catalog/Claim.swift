import KafkaText
import KafkaWire

/// The object with which a leader fences earlier leaders before it changes a partition's objects.
/// Its key identifies the writer; its content proves that the topic existed.
package struct Claim: Equatable, Sendable {
    package var topic: String
    package var topicID: KafkaUUID
    /// A committed offset of the metadata log, in the writer's generation, at which the topic
    /// existed.
    package var metadataOffset: Offset

    package init(topic: String, topicID: KafkaUUID, metadataOffset: Offset) {
        self.topic = topic
        self.topicID = topicID
        self.metadataOffset = metadataOffset
    }

    /// Parses the object with this key.
    package init(decoding bytes: [UInt8], key: String) throws(StoreError) {
        let object = try StoredJSON(decoding: bytes, key: key)
        self.init(
            topic: try object.string("topic"), topicID: try object.uuid("topicId"),
            metadataOffset: Offset(try object.integer("metadataOffset") as Int64))
    }

    /// The object's content.
    package var bytes: [UInt8] {
        StoredJSON.encode([
            ("topic", .string(topic)), ("topicId", .string(topicID.description)),
            ("metadataOffset", StoredJSON.number(metadataOffset.rawValue)),
        ])
    }
}
