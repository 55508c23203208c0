import KafkaText

/// Hides the passwords in URLs, which brokers and workers return like any other text.
package enum URLPasswords {
    /// The text that replaces a secret.
    package static let placeholder = "[hidden]"

    /// The parts of parameter names that mark their values as secret.
    private static let secretWords = ["pass", "pwd", "secret", "token", "key", "sig", "credential"]

    /// Returns a text without the user information and the secret parameters of its URLs.
    package static func hidden(in text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: ":")) else { return text }
        return text.split(separator: " ", omittingEmptySubsequences: false).map { word in
            guard let start = word.firstRange(of: "://")?.upperBound else { return String(word) }
            return word[..<start] + withoutUserInfo(withoutSecretParameters(word[start...]))
        }.joined(separator: " ")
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

    /// A password may contain any character, so it ends at the last `@`. Without a password, the
    /// user name may be a token.
    private static func withoutUserInfo(_ address: String) -> String {
        guard let end = address.lastIndex(of: "@") else { return address }
        let info = address[..<end]
        let user = info.prefix { $0 != ":" }
        guard !user.contains(where: "/?".contains) else { return address }
        return (user.endIndex == end ? "" : user + ":") + placeholder + address[end...]
    }

    private static func withoutSecretParameters(_ address: Substring) -> String {
        var shown = ""
        var rest = address
        while let separator = rest.firstIndex(where: "?&;".contains) {
            shown += rest[...separator]
            rest = rest[separator...].dropFirst()
            let parameter = rest.prefix { $0 != "&" && $0 != ";" }
            let name = parameter.prefix { $0 != "=" }
            let isSecret =
                name.count < parameter.count
                && secretWords.contains(where: name.lowercased().contains)
            shown += isSecret ? "\(name)=\(placeholder)" : String(parameter)
            rest = rest[parameter.endIndex...]
        }
        return shown + rest
    }
}
