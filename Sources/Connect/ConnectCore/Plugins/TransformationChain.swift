public import KafkaConfig

/// A connector's transforms, applied in order to the records that their predicates select (KIP-66,
/// KIP-585).
public struct TransformationChain: Sendable {
    /// One configured transform.
    public struct Stage: Sendable {
        /// The transform's name in the config.
        public let alias: String
        /// The Java class name.
        public let className: String
        fileprivate var transformation: any Transformation
        fileprivate var predicate: (any Predicate)?
        fileprivate let isNegated: Bool
    }

    /// A transform's failure on a record.
    public struct Failure: Error, Sendable {
        /// The transform's class name, for the headers of dead letter records.
        public let className: String
        public let cause: DataError
    }

    /// The stages, in config order.
    public private(set) var stages: [Stage] = []

    /// Creates the chain from a connector's `transforms` and `predicates` properties and the keys
    /// under those prefixes.
    ///
    /// - Throws: `ConfigError` naming the invalid key, including its prefix.
    public init(
        _ properties: [String: String],
        transformations: PluginTable<any Transformation> = ConnectPlugins.transformations,
        predicates: PluginTable<any Predicate> = ConnectPlugins.predicates
    ) throws(ConfigError) {
        for alias in properties["transforms"]?.commaSeparated ?? [] {
            let prefix = "transforms.\(alias)."
            if stages.contains(where: { $0.alias == alias }) {
                throw .invalidList(name: "transforms", reason: "Duplicate alias \(alias)")
            }
            var stage = Stage(
                alias: alias, className: properties[prefix + "type"] ?? "",
                transformation: try transformations.make(properties, prefix),
                isNegated: properties[prefix + "negate"]?.lowercased() == "true")
            if let name = properties[prefix + "predicate"] {
                stage.predicate = try predicates.make(properties, "predicates.\(name).")
            } else if stage.isNegated {
                throw .missing(name: prefix + "predicate")
            }
            stages.append(stage)
        }
    }

    /// Applies the transforms in order until one drops the record.
    ///
    /// - Throws: `Failure`, in which case the record may be partially modified.
    public mutating func apply(
        _ record: inout ConnectRecord
    ) throws(Failure) -> TransformOutcome {
        for index in stages.indices {
            if let isChosen = stages[index].predicate?.test(record),
                isChosen == stages[index].isNegated
            {
                continue
            }
            do throws(DataError) {
                if try stages[index].transformation.apply(&record) == .drop { return .drop }
            } catch { throw Failure(className: stages[index].className, cause: error) }
        }
        return .keep
    }
}

extension PluginTable {
    /// Creates the plugin that `<prefix>type` names, from the properties under the prefix.
    fileprivate func make(
        _ properties: [String: String], _ prefix: String
    ) throws(ConfigError) -> Instance {
        guard let name = properties[prefix + "type"] else { throw .missing(name: prefix + "type") }
        return try make(name, namedBy: prefix + "type", properties, under: prefix).instance
    }
}

extension ConfigError {
    /// Returns the same error with `prefix` prepended to its key.
    public func under(_ prefix: String) -> ConfigError {
        switch self {
        case .invalidValue(let name, let value, let reason):
            .invalidValue(name: prefix + name, value: value, reason: reason)
        case .invalidList(let name, let reason): .invalidList(name: prefix + name, reason: reason)
        case .missing(let name): .missing(name: prefix + name)
        case .unknownKey(let name, let resource):
            .unknownKey(name: prefix + name, resource: resource)
        case .notAllowed(let name, let reason): .notAllowed(name: prefix + name, reason: reason)
        case .conflict(let reason): .conflict("\(prefix)*: \(reason)")
        }
    }
}
