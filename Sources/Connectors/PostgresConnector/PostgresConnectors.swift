public import MartletConnect

/// The connectors for PostgreSQL.
public enum PostgresConnectors {
    public static let all = [
        ConnectorPlugin(source: PostgresSource.self),
        ConnectorPlugin(source: PollingSource<ConfluentJDBCSource>.self),
        ConnectorPlugin(source: PollingSource<AivenJDBCSource>.self),
        ConnectorPlugin(sink: JDBCSink<ConfluentJDBCSink>.self),
        ConnectorPlugin(sink: JDBCSink<AivenJDBCSink>.self),
    ]
}
