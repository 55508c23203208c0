// Topologies, formats and the test driver, without the networking that runs an application.
@_exported public import ClientCore
@_exported public import struct KafkaRecords.RecordHeader
@_exported public import struct KafkaWire.TopicPartition
@_exported public import StreamsCore
