// The error that converters and transforms throw.
@_exported public import struct KafkaText.DataError

extension DataError {
    /// The equivalent Java exception, for the headers of dead letter records.
    public static let javaClassName = "org.apache.kafka.connect.errors.DataException"
}
