// Importing MartletStreams also exposes the topology API and the client types.
@_exported public import struct KafkaSASL.Secret
@_exported public import MartletSchemas
@_exported public import MartletTopology
