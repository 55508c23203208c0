/// The client that sent a group request.
public struct GroupClient: Sendable {
    public var clientID: String
    /// The address as Kafka writes it, `/127.0.0.1`.
    public var host: String
    public var apiVersion: Int16
    /// The topics that the client may describe. Patterns match only these.
    public var mayDescribe: TopicFilter
    /// The topics that the client may create. Checked for the internal topics of a streams
    /// application.
    public var mayCreate: TopicFilter

    public init(
        clientID: String, host: String, apiVersion: Int16,
        mayDescribe: @escaping TopicFilter = { _ in true },
        mayCreate: @escaping TopicFilter = { _ in true }
    ) {
        self.clientID = clientID
        self.host = host
        self.apiVersion = apiVersion
        self.mayDescribe = mayDescribe
        self.mayCreate = mayCreate
    }
}
