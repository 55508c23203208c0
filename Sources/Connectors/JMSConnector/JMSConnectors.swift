public import MartletConnect

/// The JMS connectors, registered under the class names that configs use.
public enum JMSConnectors {
    public static let all = [
        ConnectorPlugin(source: JMSSource<ActiveMQKeys>.self),
        ConnectorPlugin(sink: JMSSink<ActiveMQKeys>.self),
        ConnectorPlugin(source: JMSSource<JNDIKeys>.self),
        ConnectorPlugin(sink: JMSSink<JNDIKeys>.self),
    ]
}
