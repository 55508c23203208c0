/// The type of a client, which prefixes its metric names.
public enum ClientKind: String, Sendable {
    case producer
    case consumer
    case admin = "admin.client"
}
