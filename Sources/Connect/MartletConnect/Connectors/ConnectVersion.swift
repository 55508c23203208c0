/// The versions that the REST API reports.
public enum ConnectVersion {
    /// The Kafka Connect version whose API and connectors are implemented here. Tools use it to
    /// choose their requests.
    public static let kafka = "4.4.0"
}
