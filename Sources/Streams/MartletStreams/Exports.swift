// Importing MartletStreams also exposes the topology API and the client types.
@_exported public import ClientCore
@_exported public import StreamsCore
@_exported public import struct KafkaSecurity.Secret
@_exported public import struct KafkaWire.TopicPartition
