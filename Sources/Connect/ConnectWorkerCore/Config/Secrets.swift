import ConnectCore
import KafkaConfig
import KafkaText

/// The values in a connector's config that must not be displayed: passwords, also in URLs, and
/// values from config providers.
public struct Secrets: Sendable {
    /// The string displayed in place of a password.
    public static let placeholder = "[hidden]"

    /// A shorter secret is not replaced in messages, which would become unreadable.
    private static let minLength = 3

    /// Each secret with its replacement, longest first.
    private(set) var values: [(secret: String, shown: String)] = []

    /// - Parameters:
    ///   - config: the config as submitted.
    ///   - resolved: the config with its variables resolved.
    ///   - passwords: the keys whose whole value is a secret.
    public init(
        _ config: [String: String], resolved: [String: String],
        passwords: PasswordKeys = PasswordKeys()
    ) {
        for (name, given) in config {
            guard let value = resolved[name] else { continue }
            let isPassword = passwords.contains(name) || name.hasSuffix("credentials")
            let inURLs =
                URLPassword.all(in: given).map { $0.text(in: given) }
                + URLPassword.inBareURLs(given, of: name)
            let shown = (passwords.contains(name) ? passwords : PasswordKeys())
                .shown(given, of: name)
            if value != given {
                values.append((value, shown))
                // Also redact the variable's own value: it may be only part of the config value,
                // and may appear in a message on its own.
                values += given.secretParts(in: value)
                if isPassword, shown == Self.placeholder {
                    values += Array(given.utf8).literals.map { ($0, Self.placeholder) }
                }
            } else if isPassword || inURLs.contains(where: { $0.count < Self.minLength }) {
                // A plugin receives the value without the spaces around it.
                values += Set([value, value.javaTrimmed])
                    .map { ($0, isPassword ? Self.placeholder : shown) }
            }
            for password in inURLs {
                let isQuoted = password.first.map("{\"'".contains) == true
                let bare = isQuoted ? String(password.dropFirst().dropLast()) : password
                // A parser of URLs splits a password at its unescaped delimiters.
                let forms = Set(
                    [password, bare, password.percentDecoded ?? password]
                        + bare.split(whereSeparator: ",?#/".contains).map(String.init))
                values += forms.map { ($0, Self.placeholder) }
            }
        }
        values.removeAll { $0.secret.count < Self.minLength || $0.secret == Self.placeholder }
        values.sort { $0.secret.count > $1.secret.count }
    }

    /// Returns `text` with all secrets redacted.
    public func hide(_ text: String) -> String {
        values.reduce(text) { $0.replacing($1.secret, with: $1.shown) }
    }

    /// Returns a config with its passwords redacted, judging by the names of its keys.
    public static func shown(_ config: [String: String]) -> [String: String] {
        PasswordKeys().shown(config)
    }

    /// Returns a new config with each placeholder replaced by the old value, so that a displayed
    /// config can be resubmitted. In an edited URL, it gets the old password of the same user or
    /// parameter. A placeholder without an old value remains.
    public static func restored(
        _ config: [String: String], from old: [String: String]
    ) -> [String: String] {
        var restored = config
        for (name, value) in config where value.contains(placeholder) {
            guard let stored = old[name] else { continue }
            var unused = URLPassword.all(in: stored)
            restored[name] =
                value == placeholder
                ? stored
                : URLPassword.replacing(in: value) { password in
                    let given = password.text(in: value)
                    let match = unused.firstIndex { $0.label == password.label }
                        .map { unused.remove(at: $0).text(in: stored) }
                    return Array((given == placeholder ? match ?? given : given).utf8)
                }
        }
        return restored
    }
}

extension String {
    /// For a template such as `a${env:X}b${env:Y}`, extracts each variable's value from the
    /// resolved `value`. A variable ends at the first occurrence of the text that follows it.
    fileprivate func secretParts(in value: String) -> [(secret: String, shown: String)] {
        var parts: [(secret: String, shown: String)] = []
        var template = self[...]
        var rest = value[...]
        while let start = template.firstRange(of: "${")?.lowerBound,
            let end = template[start...].firstIndex(of: "}"), rest.hasPrefix(template[..<start])
        {
            rest = rest.dropFirst(template[..<start].count)
            let variable = String(template[start...end])
            template = template[template.index(after: end)...]
            let next = template.firstRange(of: "${")?.lowerBound
            let following = template[..<(next ?? template.endIndex)]
            let secret =
                next == nil
                ? rest.dropLast(following.count)
                : rest[..<(rest.firstRange(of: following)?.lowerBound ?? rest.startIndex)]
            parts.append((String(secret), variable))
            rest = rest[secret.endIndex...]
        }
        return parts
    }
}
