public import KafkaText
@_exported public import class ServerTLS.ListenerTLS
import TableCatalog

/// The configuration of a gateway.
public struct GatewaySettings: Sendable {
    /// The address to listen on.
    public var address: HTTPListenerAddress
    /// The TLS configuration, required for an https address.
    public var tls: ListenerTLS?
    /// Kafka client properties, such as `bootstrap.servers` and `security.protocol`, and the
    /// registry's `schema.compatibility.level`.
    public var properties: [String: String]
    /// The origins allowed to send cross-origin requests; `*` allows all.
    public var allowedOrigins: [String] = []
    /// Whether the REST API, the schema registry and the console reject all changes.
    public var isReadOnly = false
    /// The path under which a reverse proxy exposes the gateway, such as `/kafka`. Links contain
    /// it, and requests are served with and without it.
    public var pathPrefix = ""
    /// The URL of a Connect worker, whose connectors the console shows. An `https` connection uses
    /// the `ssl.*` keys of `properties`.
    public var connect: String?
    /// The program name and version shown in the OpenAPI document.
    public var version = "martlet"
    /// How long idle clients and consumer instances are kept.
    public var idleTimeout = Duration.seconds(300)
    /// The maximum size in bytes of a body, or of one record in a streamed body.
    public var bodyLimit = 16 << 20
    /// The catalog of the cluster's tables; nil without a warehouse.
    package var tables: CatalogSettings?
    /// The properties of the Kafka client that reads and writes the catalog's topic. HTTP users
    /// cannot use its credentials for anything else.
    package var tableClientProperties: [String: String] = [:]

    public init(_ address: HTTPListenerAddress, properties: [String: String]) {
        self.address = address
        self.properties = properties
    }
}
