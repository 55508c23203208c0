// Re-exports the types in the connector protocols, so connector authors need only one import.
@_exported public import ConnectCore
@_exported public import struct ConnectWorkerCore.HiddenText
@_exported public import protocol ConnectWorkerCore.ConnectorSettings
@_exported public import struct ConnectWorkerCore.RunFailure
@_exported public import struct ConnectWorkerCore.SettingText
@_exported public import struct ConnectWorkerCore.TaskID
@_exported public import enum KafkaConfig.ValidValues
@_exported public import struct KafkaWire.TopicPartition
