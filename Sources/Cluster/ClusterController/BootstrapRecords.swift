import KafkaProtocol

/// The initial records of a new cluster: those that `kafka-storage format` writes to
/// `bootstrap.checkpoint`, and those that the first controller appends to the empty metadata log.
public enum BootstrapRecords {
    /// The reason that a cluster cannot be formatted with the requested features.
    public struct Failure: Error, Equatable, Sendable, CustomStringConvertible {
        public let description: String
    }

    /// Returns the feature levels of a cluster at `version`: its defaults, overridden by `features`
    /// (`kafka-storage format --feature`).
    ///
    /// - Throws: If a feature is unknown, its level is out of range, or a dependency is unmet.
    public static func featureLevels(
        at version: MetadataVersion, features: [String: Int16] = [:]
    ) throws(Failure) -> [(name: String, level: Int16)] {
        for name in features.keys.sorted() where Feature(rawValue: name) == nil {
            if name != MetadataVersion.featureName {
                throw Failure(description: "Unsupported feature: \(name)")
            }
        }
        var levels = [(MetadataVersion.featureName, version.rawValue)]
        for feature in Feature.allCases.sorted(by: { $0.rawValue < $1.rawValue }) {
            let level = features[feature.rawValue] ?? feature.defaultLevel(at: version)
            guard 0...feature.latest ~= level else {
                throw Failure(
                    description: "No feature:\(feature.rawValue) with feature level \(level)")
            }
            if let unmet = feature.unmetDependency(level: level, metadataVersion: version) {
                throw Failure(description: unmet)
            }
            levels.append((feature.rawValue, level))
        }
        return levels
    }

    /// Returns the records of `bootstrap.checkpoint`: `metadata.version` first, then the other
    /// enabled features, sorted by name. `kraft.version` is stored in a control record instead.
    ///
    /// - Parameter additional: Extra records, such as the SCRAM credentials of `--add-scram`.
    public static func records(
        at version: MetadataVersion, features: [String: Int16] = [:],
        additional: [MetadataRecord] = []
    ) throws(Failure) -> [MetadataRecord] {
        var records: [MetadataRecord] = []
        for (name, level) in try featureLevels(at: version, features: features)
        where level > 0 && name != Feature.kraft.rawValue {
            records.append(
                .featureLevelRecord(FeatureLevelRecord(name: name, featureLevel: level)))
        }
        return records + additional
    }

    /// Returns the records that the first controller appends to an empty log: the bootstrap records
    /// and, if ELR is enabled, the cluster's `min.insync.replicas`. They are wrapped in a metadata
    /// transaction if `metadata.version` supports it.
    public static func activation(
        of bootstrap: [MetadataRecord], minInSyncReplicas: String = "1"
    ) -> [MetadataRecord] {
        var levels: [String: Int16] = [:]
        for case .featureLevelRecord(let record) in bootstrap {
            levels[record.name] = record.featureLevel
        }
        var records = bootstrap
        let minimumKey = "min.insync.replicas"
        // The records of a restored cluster have its own value.
        let hasMinimum = bootstrap.contains { record in
            guard case .configRecord(let config) = record else { return false }
            return record == .configRecord(ConfigRecord(.allBrokers, minimumKey, config.value))
        }
        if (levels[Feature.eligibleLeaderReplicas.rawValue] ?? 0) > 0, !hasMinimum {
            records.append(.configRecord(ConfigRecord(.allBrokers, minimumKey, minInSyncReplicas)))
        }
        let version = levels[MetadataVersion.featureName].flatMap {
            MetadataVersion(rawValue: $0)
        }
        guard let version, version.supportsTransactions else { return records }
        return [.beginTransactionRecord(BeginTransactionRecord(name: "Bootstrap records"))]
            + records + [.endTransactionRecord(EndTransactionRecord())]
    }

    /// Returns the records that a new controller first appends to a non-empty log: an abort of any
    /// metadata transaction that an earlier controller left open.
    public static func activation(of image: MetadataImage) -> [MetadataRecord] {
        guard image.isInTransaction else { return [] }
        return [
            .abortTransactionRecord(AbortTransactionRecord(reason: "Controller failover"))
        ]
    }
}
