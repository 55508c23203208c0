package import ClientCore
import KafkaRecords

/// The size limits for output records. A broker would reject the whole batch and abort its
/// transaction; checking here identifies the input record that caused the oversized output.
package struct ResultLimits {
    private var ofProducer = Int.max
    private var ofTopics: [String: Int] = [:]
    private var smallestLimit = Int.max

    package init() {}

    /// - Parameter topics: the `max.message.bytes` of each topic.
    package init(_ producer: ProducerSettings, topics: [String: Int] = [:]) {
        ofProducer = producer.largestRecord
        ofTopics = topics.mapValues { $0 - RecordBatchHeader.byteCount }
        smallestLimit = ofTopics.values.reduce(ofProducer, min)
    }

    func check(_ result: borrowing ProducerRecord) throws(ResultTooLarge) {
        let bytes = result.estimatedSize
        guard bytes > smallestLimit else { return }
        if bytes > ofProducer {
            throw ResultTooLarge(
                topic: result.topic, bytes: bytes, key: "max.request.size", limit: ofProducer)
        }
        if let limit = ofTopics[result.topic], bytes > limit {
            throw ResultTooLarge(
                topic: result.topic, bytes: bytes, key: "the topic's max.message.bytes",
                limit: limit)
        }
    }
}

/// A record exceeds the size limit of the producer or its topic.
struct ResultTooLarge: Error, CustomStringConvertible {
    let topic: String
    let bytes: Int
    let key: String
    let limit: Int

    var description: String {
        "a record of \(bytes) bytes for topic \(topic) exceeds \(key) (\(limit))"
    }
}
