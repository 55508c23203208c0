import ConnectCore
import KafkaText

/// Hides the passwords in URLs, which brokers and workers return like any other text.
package enum URLPasswords {
    /// The text that replaces a secret.
    package static let placeholder = "[hidden]"

    /// Returns a string without the passwords and the secret parameters of its URLs.
    package static func hidden(in text: String) -> String {
        URLPassword.replacing(in: text) { _ in Array(placeholder.utf8) }
    }

    /// Returns a document with `hidden(in:)` applied to each of its string values.
    package static func hidden(in json: JSONValue) -> JSONValue {
        switch json {
        case .string(let text): .string(hidden(in: text))
        case .array(let items): .array(items.map { hidden(in: $0) })
        case .object(let object):
            .object(JSONObject(object.members.map { ($0.name, hidden(in: $0.value)) }))
        default: json
        }
    }
}
