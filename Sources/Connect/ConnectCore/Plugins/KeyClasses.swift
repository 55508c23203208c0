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

    /// Whether the key has a value of its own that takes effect, so that tools display it.
    public var isOffered: Bool { keyClass == .implemented && !isFamily }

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
}

extension [PluginKey] {
    /// Returns the declaration of a config key: the key with this name or former name, or else the
    /// first family that matches.
    public func key(for name: String) -> PluginKey? {
        first { $0.definition.name == name || $0.olderNames.contains(name) }
            ?? first { $0.isFamily(of: name) }
    }

    /// Returns an error for each unsupported key that has a value it does not accept, sorted by
    /// key.
    ///
    /// - Parameter prefix: the prefix of these keys in `config`, such as `transforms.NAME.`.
    public func rejections(
        in config: [String: String], prefix: String = ""
    ) -> [(key: String, error: ConfigError)] {
        config.under(prefix).sorted { $0.key < $1.key }.compactMap { name, text in
            key(for: name)?.rejection(prefix + name, text).map { (prefix + name, $0) }
        }
    }
}
