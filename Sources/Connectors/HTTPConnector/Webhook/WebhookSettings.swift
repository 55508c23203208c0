public import MartletConnect

/// The keys of Platformatory's webhook connector, plus Martlet's own for authentication and the
/// request size limit.
public struct WebhookSettings: ConnectorSettings {
    var port: Int
    var topic: String
    var topicHeader: String
    var keyHeader: String
    var keyPath: String
    var topicPrefix: String
    var infersSchemas: Bool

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
        case topicPrefix = "topic.prefix"
        case infersSchemas = "schema.infer"
        case host
        case token = "auth.token"
        case user = "auth.user"
        case password = "auth.password"
        case bodyLimit = "max.request.size"
    }

    public static let otherKeys: [PluginKey] = [
        .irrelevant("poll.interval", "Requests are forwarded as they arrive."),
        PluginKey(
            "validator.class", .string, default: "", importance: .low,
            "The Java class that validates requests."
        ).restricted(instead: "Use auth.token or auth.user to authenticate senders"),
        .unsupported(
            "source.from.query.params", accepts: ["false"], instead: "Send the data as a JSON body"),
    ]

    public static let documentation: [SettingText] = [
        .init(
            "port", allowed: .between(0, 65_535), importance: .high,
            "The port on which to listen for webhook requests."),
        .init(
            "topic.default", allowed: .nonEmptyString, importance: .high,
            "The topic for requests that do not specify one."),
        .init(
            "topic.header", default: "", importance: .high,
            "The request header that specifies the topic."),
        .init("key.header", default: "", "The request header that contains the record key."),
        .init(
            "key.json.path", default: "",
            "The JSON path of the record key in the request body, such as $.order.ids[0]."),
        .init(
            "schema.infer", default: "false", importance: .low,
            "Whether each record gets a schema that is inferred from its request body."),
        .init("topic.prefix", default: "", "The text to prepend to each topic name."),
        .init("host", default: "0.0.0.0", "The host name or IP address on which to listen."),
        .init(
            "auth.token", default: "",
            "The token that senders must present, as Authorization: Bearer TOKEN or X-API-Key: "
                + "TOKEN."
        ),
        .init(
            "auth.user", default: "",
            "The username that senders must present with basic authentication."),
        .init(
            "auth.password", default: "",
            "The password that senders must present with basic authentication."),
        .init(
            "max.request.size", default: "1048576", allowed: .between(1, 1 << 30),
            "The maximum size of a request body in bytes."),
    ]
}
