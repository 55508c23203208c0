@_exported public import enum KafkaConfig.ImplementedKeys
