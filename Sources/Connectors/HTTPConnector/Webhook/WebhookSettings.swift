public import MartletConnect

/// The keys of Platformatory's webhook connector, plus Martlet's own for authentication and the
/// request size limit.
public struct WebhookSettings: ConnectorSettings {
    var port: Int
    var topic: String
    var topicHeader: String
    var keyHeader: String
    var keyPath: String
    var infersSchemas: String
    var validator: String

    var host: String
    var token: HiddenText
    var user: String
    var password: HiddenText
    var bodyLimit: Int

    enum CodingKeys: String, CodingKey {
        case port
        case topic = "topic.default"
        case topicHeader = "topic.header"
        case keyHeader = "key.header"
        case keyPath = "key.json.path"
        case infersSchemas = "schema.infer"
        case validator = "validator.class"
        case host
        case token = "auth.token"
        case user = "auth.user"
        case password = "auth.password"
        case bodyLimit = "max.request.size"
    }

    /// Accepted but ignored: records are sent to Kafka as they arrive, without polling.
    public static let prefixes = ["poll.interval"]

    public static let documentation: [SettingText] = [
        .init(
            "port", allowed: .between(0, 65_535), importance: .high, "The port to listen on."),
        .init(
            "topic.default", allowed: .nonEmptyString, importance: .high,
            "The topic of requests that name none."),
        .init(
            "topic.header", default: "", importance: .high,
            "The header of requests that names the topic."),
        .init("key.header", default: "", "The header of requests that has the record's key."),
        .init(
            "key.json.path", default: "",
            "Where the body has the record's key, such as $.order.ids[0]."),
        .init(
            "schema.infer", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Schemas made from bodies are not supported."),
        .init(
            "validator.class", default: "", allowed: .oneOf([""]), importance: .low,
            "Classes of Java cannot be loaded; auth.token or auth.user say who may send."),
        .init("host", default: "0.0.0.0", "The address to listen on."),
        .init(
            "auth.token", default: "",
            "What senders have to show, as Authorization: Bearer TOKEN or X-API-Key: TOKEN."),
        .init("auth.user", default: "", "Who may send, with auth.password."),
        .init("auth.password", default: "", "The password of auth.user."),
        .init(
            "max.request.size", default: "1048576", allowed: .between(1, 1 << 30),
            "Bytes of the largest body."),
    ]
}
