public import KafkaConfig
import KafkaText

/// Keys of an original plugin that have no effect here, and families of keys.
///
/// A name that contains `*` declares a family: `*` matches any text, as in `column.mask.*.chars`.
/// A plugin reads the members of an implemented family from its properties.
extension PluginKey {
    /// Declares a key that cannot change records, offsets or access here. Any value is accepted.
    ///
    /// - Parameter reason: why the key has no effect, as a sentence for the reference.
    public static func irrelevant(_ name: String, _ reason: String) -> PluginKey {
        var key = PluginKey(name, .string, default: nil, importance: .low, reason)
        key.keyClass = .irrelevant
        return key
    }

    /// Declares a key that would change results or protection, and is not implemented.
    ///
    /// - Parameters:
    ///   - accepts: the values that are allowed besides an empty one, in any case: the original's
    ///     default, and others that describe what this plugin does.
    ///   - instead: the alternative, as a sentence without its period.
    public static func unsupported(
        _ name: String, accepts: [String] = [], instead: String
    ) -> PluginKey {
        var key = PluginKey(name, .string, default: nil, importance: .low, instead + ".")
        key.keyClass = .unsupported(instead: instead, accepts: accepts)
        return key
    }

    /// Declares a family of Kafka client keys, such as `producer.*`. Each member has the class that
    /// `definitions` gives it.
    ///
    /// - Parameters:
    ///   - name: the family. The client's key follows the text before its `*`.
    ///   - isPrefixed: false if the members are client keys as they are, as for `sasl.*`.
    public static func clients(
        _ name: String, _ definitions: [ConfigDefinition], isPrefixed: Bool = true,
        _ documentation: String
    ) -> PluginKey {
        var key = PluginKey(name, .string, default: nil, importance: .low, documentation)
        key.clientKeys = (isPrefixed ? String(name.prefix { $0 != "*" }) : "", definitions)
        return key
    }

    /// Returns this key as an irrelevant one that keeps its type and default, and that tools still
    /// display. Its documentation must give the reason.
    public func withoutEffect() -> PluginKey {
        var key = self
        key.keyClass = .irrelevant
        key.isListed = true
        return key
    }

    /// Returns this key as an unsupported one that keeps its type and default, and that tools still
    /// display. The parameters are those of `unsupported`.
    public func restricted(to accepts: [String] = [], instead: String) -> PluginKey {
        var key = self
        key.keyClass = .unsupported(instead: instead, accepts: accepts)
        key.isListed = true
        return key
    }

    /// Whether the key has a value of its own, which is parsed and which tools display.
    public var isOffered: Bool { (keyClass == .implemented || isListed) && !isFamily }

    private var isFamily: Bool { definition.name.utf8.contains(UInt8(ascii: "*")) }

    fileprivate func isFamily(of name: String) -> Bool {
        guard isFamily else { return false }
        let parts = definition.name.utf8.split(
            separator: UInt8(ascii: "*"), omittingEmptySubsequences: false)
        var rest = Array(name.utf8)[...]
        for (index, part) in parts.dropLast().enumerated() where !part.isEmpty {
            guard let found = rest.firstRange(of: part), index > 0 || found.lowerBound == 0 else {
                return false
            }
            rest = rest[found.upperBound...]
        }
        return parts.last.map { rest.suffix($0.count).elementsEqual($0) } ?? false
    }

    /// Returns the error for a value that an unsupported key does not accept. The value may be a
    /// secret, so the error contains it only if the key accepts a list of words.
    fileprivate func rejection(_ name: String, _ text: String) -> ConfigError? {
        guard case .unsupported(let instead, let accepts) = keyClass else { return nil }
        let value = text.javaTrimmed
        guard !value.isEmpty, !accepts.contains(where: { $0.lowercased() == value.lowercased() })
        else { return nil }
        let problem =
            accepts.isEmpty
            ? "is not supported"
            : "is set to \(value), but is only supported as \(accepts.joined(separator: " or "))"
        return .notAllowed(name: name, reason: "\(name) \(problem). \(instead).")
    }

    /// Returns the error for a member of a client family that the client does not support. The
    /// client checks the `ssl.*` keys itself, because they have no effect without TLS.
    fileprivate func clientRejection(
        _ name: String, under scope: String, _ text: String
    ) -> ConfigError? {
        guard let (prefix, definitions) = clientKeys else { return nil }
        let own = String(name.dropFirst(prefix.count))
        guard !own.hasPrefix("ssl."), own != "config.providers",
            let instead = definitions.first(where: { $0.name == own })?.alternative(to: text)
        else { return nil }
        return .notAllowed(
            name: scope + name,
            reason: "\(scope)\(name) is set to \(text), which is not supported. \(instead).")
    }
}

extension [PluginKey] {
    /// Returns the declaration of a config key: the key with this name or former name, or else the
    /// first family that matches.
    public func key(for name: String) -> PluginKey? {
        first { $0.definition.name == name || $0.olderNames.contains(name) }
            ?? first { $0.isFamily(of: name) }
    }

    /// Returns whether a config key has the type `PASSWORD`, also as a member of a family.
    package func declaresPassword(_ name: String) -> Bool {
        guard let key = key(for: name) else { return false }
        guard let (prefix, definitions) = key.clientKeys else { return key.definition.isSensitive }
        return definitions.contains { $0.isSensitive && prefix + $0.name == name }
    }

    /// Returns an error for each unsupported key that has a value it does not accept, sorted by
    /// key.
    ///
    /// - Parameter prefix: the prefix of these keys in `config`, such as `transforms.NAME.`.
    public func rejections(
        in config: [String: String], prefix: String = ""
    ) -> [(key: String, error: ConfigError)] {
        config.under(prefix).sorted { $0.key < $1.key }.compactMap { name, text in
            guard let key = key(for: name) else { return nil }
            let error =
                key.rejection(prefix + name, text) ?? key.clientRejection(name, under: prefix, text)
            return error.map { (prefix + name, $0) }
        }
    }
}
