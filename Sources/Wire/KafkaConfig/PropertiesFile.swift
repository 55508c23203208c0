public import KafkaText

/// A parsed properties file, such as `server.properties`.
public typealias PropertiesFile = KafkaText.PropertiesFile
