/// The values in a connector's config that must not be displayed: passwords and values from config
/// providers.
public struct Secrets: Sendable {
    /// The string displayed in place of a password.
    public static let placeholder = "[hidden]"

    /// Each secret with its replacement, longest first.
    private(set) var values: [(secret: String, shown: String)] = []

    /// - Parameters:
    ///   - config: the config as submitted.
    ///   - resolved: the config with its variables resolved.
    public init(_ config: [String: String], resolved: [String: String]) {
        for (name, given) in config {
            guard let value = resolved[name], value.count > 2 else { continue }
            if value != given {
                values.append((value, given))
                // Also redact the variable's own value: it may be only part of the config value,
                // and may appear in a message on its own.
                let parts = given.secretParts(in: value)
                values += parts.filter { $0.secret.count > 2 }
            } else if Self.isPassword(name) || name.hasSuffix("credentials")
                || name.hasSuffix("user.info")
            {
                values.append((value, Self.placeholder))
            }
        }
        values.sort { $0.secret.count > $1.secret.count }
    }

    /// Returns `text` with all secrets redacted.
    public func hide(_ text: String) -> String {
        values.reduce(text) { $0.replacing($1.secret, with: $1.shown) }
    }

    /// Returns whether a key holds a password, judging by the names that clients and connectors
    /// commonly use.
    static func isPassword(_ name: String) -> Bool {
        let name = name.lowercased()
        return [
            "password", "secret", "passphrase", "sasl.jaas.config", "ssl.keystore.key", "token",
            "access.key", "api.key",
        ].contains { name.hasSuffix($0) }
    }

    /// Returns a config with its passwords redacted. Config provider variables are not secrets and
    /// are kept.
    public static func shown(_ config: [String: String]) -> [String: String] {
        var shown = config
        for (name, value) in config where isPassword(name) && !value.isEmpty {
            if value.hasPrefix("${"), value.hasSuffix("}") { continue }
            shown[name] = placeholder
        }
        return shown
    }

    /// Returns a new config with each placeholder replaced by the old value, so that a displayed
    /// config can be resubmitted.
    public static func restored(
        _ config: [String: String], from old: [String: String]
    ) -> [String: String] {
        var restored = config
        for (name, value) in config where value == placeholder {
            restored[name] = old[name] ?? value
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
