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

    /// Like `hidden(in:)` for a config's value, all of which is hidden if it has a password in a
    /// URL without a scheme.
    package static func hidden(in value: String, of key: String) -> String {
        URLPassword.inBareURLs(value, of: key).isEmpty ? hidden(in: value) : placeholder
    }

    /// Returns a document with `hidden(in:of:)` applied to each of its string values. A value's key
    /// is its member's name or, in a config's row, the `name` beside it.
    package static func hidden(in json: JSONValue, of key: String = "") -> JSONValue {
        switch json {
        case .string(let text): .string(hidden(in: text, of: key))
        case .array(let items): .array(items.map { hidden(in: $0, of: key) })
        case .object(let object):
            .object(
                JSONObject(
                    object.members.map { member in
                        let isOfRow = ["value", "inherited"].contains(member.name)
                        let key = (isOfRow ? object["name"]?.string : nil) ?? member.name
                        return (member.name, hidden(in: member.value, of: key))
                    }))
        default: json
        }
    }
}
