import KafkaSecurity
import KafkaText

// Names that a cluster accepts, but that cannot mean what their author wants. Each description
// gives the name's actual meaning, and the spelling that was probably intended.

extension ACL {
    var probableMistake: String? {
        [principal, name, host].lazy.compactMap(unresolvedOrPadded).first ?? principalMistake
            ?? nameMistake ?? hostMistake
    }

    private var principalMistake: String? {
        guard let parsed = Principal(principal) else { return nil }
        let user = parsed.name.javaTrimmed
        let meant = "User:\(user)"
        if ["user", "users"].contains(parsed.type.javaTrimmed.lowercased()), principal != meant {
            return "No client has the principal \(principal.yaml). Write \(meant.yaml)."
        }
        if user.isEmpty { return "The principal \(principal.yaml) has no name. Add it." }
        if user.hasPrefix("User:") {
            return "The principal \(principal.yaml) has two types. Write \(user.yaml)."
        }
        if user.contains(",User:") || user.contains(", User:") || user.contains(";User:") {
            return
                "The principal \(principal.yaml) is one name, not a list. Write one ACL for each."
        }
        // The subject of a wildcard certificate, such as CN=*.example.com, is a real name.
        guard user != Self.wildcard, user.contains("*"), !user.contains("=*.") else { return nil }
        return "The * in the principal \(principal.yaml) is not a wildcard. List each user, or "
            + "write User:* for all."
    }

    private var nameMistake: String? {
        if name == Self.wildcard {
            return pattern == .prefixed
                ? "The prefix * is not a wildcard. Remove 'pattern' to match all names." : nil
        }
        if name.hasSuffix("*") {
            let prefix = String(name.prefix { $0 != "*" && $0 != "?" })
            return "The * in the name \(name.yaml) is not a wildcard. Write 'name: "
                + "\(prefix.yaml)' and 'pattern: prefixed'."
        }
        guard resource == .topic, !name.hasOnlyTopicCharacters else { return nil }
        return "No topic can have the name \(name.yaml). Write one name or prefix, of ASCII "
            + "letters, digits, '.', '_' and '-'."
    }

    private var hostMistake: String? {
        guard host != Self.wildcard, NetworkAddress(host) == nil, NetworkRange(host) == nil else {
            return nil
        }
        return "The host \(host.yaml) matches no client. Write an IP address, a range such as "
            + "10.1.0.0/16, or \"*\"."
    }
}

extension ClusterSpec.Account {
    var probableMistake: String? { unresolvedOrPadded(user) ?? typedUser(user) }
}

extension ClusterSpec.Owner {
    /// Nil for a topic or a broker, whose names the cluster checks.
    var probableMistake: String? {
        guard case .quota(let entity) = self else { return nil }
        for (key, type) in ClusterSpec.entityTypes {
            guard let name = entity[type]??.string else { continue }
            if ["default", "<default>", "*"].contains(name.lowercased()) {
                return "'\(key): \(name.yaml)' limits only the one that is called \(name.yaml). "
                    + "Write '\(key): \(ClusterSpec.defaultEntity)' for all."
            }
            if name.hasSuffix("*") {
                return "The * in '\(key): \(name.yaml)' is not a wildcard. List each name."
            }
            if let mistake = unresolvedOrPadded(name) ?? (key == "user" ? typedUser(name) : nil) {
                return mistake
            }
        }
        return nil
    }
}

private func unresolvedOrPadded(_ name: String) -> String? {
    if name.contains("${") {
        return "The reference in \(name.yaml) is not resolved, because only passwords and the "
            + "values of configs may have references. Write the name itself."
    }
    guard name.first?.isWhitespace == true || name.last?.isWhitespace == true else { return nil }
    return "The name \(name.yaml) starts or ends with whitespace. Remove it."
}

private func typedUser(_ name: String) -> String? {
    guard name.lowercased().hasPrefix("user:") else { return nil }
    return "\(name.yaml) is a principal, not a user's name. Write "
        + "\(String(name.dropFirst("user:".count)).yaml)."
}

extension String {
    /// Whether the string can be a topic's name or a part of one.
    var hasOnlyTopicCharacters: Bool {
        allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    }
}
