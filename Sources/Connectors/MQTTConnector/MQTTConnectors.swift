public import MartletConnect

/// The MQTT 3.1.1 connectors, registered under the class names that configs use.
public enum MQTTConnectors {
    /// `io.confluent.connect.mqtt.MqttSourceConnector`
    public static let source = ConnectorPlugin(source: MQTTSource.self)
}
