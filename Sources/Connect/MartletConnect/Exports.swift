// Re-exports the types in the connector protocols, so connector authors need only one import.
@_exported public import ConnectCore
@_exported public import struct ConnectWorker.HiddenText
@_exported public import protocol ConnectWorker.ConnectorSettings
@_exported public import struct ConnectWorker.RunFailure
@_exported public import struct ConnectWorker.SettingText
@_exported public import struct ConnectWorker.TaskID
@_exported public import enum KafkaConfig.ValidValues
@_exported public import struct KafkaWire.TopicPartition
