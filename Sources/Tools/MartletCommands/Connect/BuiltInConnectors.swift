import ElasticsearchConnector
import HTTPConnector
import JMSConnector
import MQTTConnector
import MartletConnect
import MySQLConnector
import PostgresConnector
import S3Connector

/// The built-in connectors to external systems, each defined in its own target.
enum BuiltInConnectors {
    static let all: [ConnectorPlugin] =
        PostgresConnectors.all + MySQLConnectors.all + JMSConnectors.all + [
            MQTTConnectors.source, ConnectorPlugin(sink: ElasticsearchSink.self),
            ConnectorPlugin(sink: S3Sink.self), ConnectorPlugin(source: S3Source.self),
            ConnectorPlugin(sink: HTTPSink.self), ConnectorPlugin(source: WebhookSource.self),
            JDBCConnectors.debeziumSink,
        ]
}
