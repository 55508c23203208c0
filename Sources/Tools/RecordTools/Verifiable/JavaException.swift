import KafkaProtocol
import MartletClient

extension ClientError {
    /// The exception with which Kafka's Java producer reports the same failure of a send.
    var javaException: String {
        let name =
            switch self {
            case .broker(let error, _): Self.exceptionStem(of: error)
            case .timedOut: "Timeout"
            case .disconnected: "Network"
            case .recordTooLarge: "RecordTooLarge"
            case .invalidRecord: "InvalidRecord"
            case .unsupportedRequest: "UnsupportedVersion"
            case .fenced: "ProducerFenced"
            case .security: "Authentication"
            default: "Kafka"
            }
        let isInCommon = name == "Kafka" || name == "InvalidRecord"
        return "org.apache.kafka.common.\(isInCommon ? "" : "errors.")\(name)Exception"
    }

    /// Returns the name of the error's exception class, without the suffix `Exception`.
    private static func exceptionStem(of error: KafkaError) -> String {
        let irregular = [
            "UNKNOWN_SERVER_ERROR": "UnknownServer", "CORRUPT_MESSAGE": "CorruptRecord",
            "REQUEST_TIMED_OUT": "Timeout", "MESSAGE_TOO_LARGE": "RecordTooLarge",
            "RECORD_LIST_TOO_LARGE": "RecordBatchTooLarge", "KAFKA_STORAGE_ERROR": "KafkaStorage",
            "OUT_OF_ORDER_SEQUENCE_NUMBER": "OutOfOrderSequence",
            "DUPLICATE_SEQUENCE_NUMBER": "DuplicateSequence",
        ]
        return irregular[error.name]
            ?? error.name.split(separator: "_").filter { $0 != "EXCEPTION" && $0 != "FAILED" }
            .map { "\($0.prefix(1))\($0.dropFirst().lowercased())" }.joined()
    }
}
