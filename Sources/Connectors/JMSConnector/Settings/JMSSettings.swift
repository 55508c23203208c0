import ConnectorNetwork
import KafkaTLS
import MartletConnect

/// The settings specific to a source or a sink, as opposed to those of its server.
protocol RoleKeys: Codable, Sendable {
    static var texts: [SettingText] { get }
    /// The keys of Confluent's connector that have no property.
    static var otherKeys: [PluginKey] { get }
    func check() -> [(key: String, error: String)]
}

/// The settings of one connector class: its server, TLS and source or sink keys.
struct JMSSettings<Server: ServerKeys, Work: RoleKeys>: ConnectorSettings {
    private(set) var server: Server
    let tls: TLSKeys
    let work: Work

    init(from decoder: any Decoder) throws {
        server = try Server(from: decoder)
        work = try Work(from: decoder)
        tls = try TLSKeys(from: decoder)
    }

    func encode(to encoder: any Encoder) throws {
        try server.encode(to: encoder)
        try work.encode(to: encoder)
        try tls.encode(to: encoder)
    }

    mutating func take(_ config: [String: String]) { server.take(config) }

    static var documentation: [SettingText] { Server.texts + Work.texts + TLSKeys.texts }

    static var otherKeys: [PluginKey] { Server.otherKeys + Work.otherKeys + [.confluentLicense] }

    func check() -> [(key: String, error: String)] { server.check() + work.check() }

    /// Returns the server that the settings describe.
    func jmsServer() throws -> JMSServer {
        guard let url = JMSURL(server.url) else {
            throw RunFailure(server.checkURL().first?.error ?? server.url)
        }
        let needsTLS = url.addresses.contains(where: JMSURL.usesTLS)
        do {
            return JMSServer(
                addresses: url.addresses, wire: url.wire, username: server.username,
                password: server.password, tls: needsTLS ? try tls.stores.context() : nil,
                keys: Server.names)
        } catch {
            throw RunFailure(
                "cannot load ssl.truststore.location or ssl.keystore.location: \(error.reason)")
        }
    }
}

/// A queue or a topic.
struct JMSDestination: Sendable, Equatable {
    enum Kind: String { case queue, topic }

    let kind: Kind
    let name: String

    init(_ kind: Kind, _ name: String) {
        self.kind = kind
        self.name = name
    }
}

/// `jms.destination.*`, which sources and sinks share.
struct DestinationKeys: Codable, Sendable {
    let name: String
    let type: String

    enum CodingKeys: String, CodingKey {
        case name = "jms.destination.name"
        case type = "jms.destination.type"
    }
    static let texts: [SettingText] = [
        .init(
            "jms.destination.name", allowed: .nonEmptyString,
            "The name of the JMS "
                + "queue or topic."),
        .init(
            "jms.destination.type", default: "queue",
            allowed: .oneOfIgnoringCase(["QUEUE", "TOPIC"]),
            "Whether the destination is a queue or a topic."),
    ]

    var destination: JMSDestination {
        JMSDestination(type.lowercased() == "topic" ? .topic : .queue, name)
    }
}

extension SettingText {
    /// The `character.encoding` setting, which accepts only UTF-8 because AMQP and STOMP require
    /// it.
    static let encoding = SettingText(
        "character.encoding", default: "UTF-8", allowed: .oneOfIgnoringCase(["UTF-8", "UTF8"]),
        "The character set of text messages. Only UTF-8 is supported.")
}
