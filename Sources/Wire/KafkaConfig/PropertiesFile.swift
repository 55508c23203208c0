public import KafkaText
@_exported public import func KafkaText.javaText

/// A parsed properties file, such as `server.properties`.
public typealias PropertiesFile = KafkaText.PropertiesFile
