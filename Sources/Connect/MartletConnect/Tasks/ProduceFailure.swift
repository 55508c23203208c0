import ConnectWorkerCore
import MartletClient

/// A record of a source that was not written to Kafka.
struct ProduceFailure: Error, CustomStringConvertible {
    /// The cause of a failure, which decides whether `errors.tolerance` applies.
    enum Cause {
        /// The record itself is at fault: it is too large.
        case record
        /// Some record in the same batch is invalid, not necessarily this one. A broker rejects a
        /// batch as a whole.
        case batch
        /// The topic, the cluster, a permission or a timeout: any other record would fail too.
        case environment
    }

    /// The topic that the record was sent to.
    let topic: String
    private let error: ClientError
    private let isTopicCreation: Bool

    /// - Parameter isTopicCreation: whether creating the topic failed, before the record was sent.
    init(_ topic: String, _ error: ClientError, isTopicCreation: Bool = false) {
        self.topic = topic
        self.error = error
        self.isTopicCreation = isTopicCreation
    }

    /// Classifies the producer's error. The producer splits a batch that is too large, so a size
    /// error always concerns a single record.
    var cause: Cause {
        if isTopicCreation { return .environment }
        switch error {
        case .recordTooLarge, .broker(.messageTooLarge, _), .broker(.recordListTooLarge, _):
            return .record
        case .broker(.invalidRecord, _), .broker(.invalidTimestamp, _): return .batch
        default: return .environment
        }
    }

    /// Whether an ACL denies the topic or its creation, which leaves the producer usable.
    var isDenial: Bool {
        isTopicCreation ? error.isDenial : error.kafkaError == .topicAuthorizationFailed
    }

    /// The failure as `errors.log.enable` reports it.
    var recordFailure: RecordFailure {
        RecordFailure(
            .produce, "org.apache.kafka.clients.producer.KafkaProducer",
            exception: "org.apache.kafka.common.KafkaException",
            "cannot produce to topic \(topic): \(error)")
    }

    var description: String {
        if cause == .record {
            return "\(recordFailure). Raise the topic's max.message.bytes and "
                + "producer.override.max.request.size (in MirrorMaker's file, "
                + "TARGET.producer.max.request.size), or set errors.tolerance=all to skip such "
                + "records"
        }
        guard isTopicCreation else { return recordFailure.description }
        return "cannot create topic \(topic): \(error). Create it, or correct topic.creation.*"
    }
}
