import ClusterController
import CommandLineSupport

/// Implements the subcommands `version-mapping` and `feature-dependencies`, which the `features`
/// and `storage` tools share.
package enum FeatureLookup {
    /// The definition of the `version-mapping` subcommand.
    package static let mapping = Verb(
        name: "version-mapping", summary: "Print the feature levels of a release.",
        options: [
            .value(
                "--release-version", "-r", label: "version",
                help: "A release (4.3) or metadata version (4.3-IV0); defaults to the latest "
                    + "stable version.")
        ])
    /// The definition of the `feature-dependencies` subcommand.
    package static let dependencies = Verb(
        name: "feature-dependencies", summary: "Print the dependencies of feature levels.",
        options: [
            .value(
                "--feature", "-f", label: "feature=level", help: "The feature and its level.",
                isRepeatable: true)
        ])

    /// Returns the metadata version for a release (`4.3`) or a version name (`4.3-IV0`).
    package static func version(_ name: String, allowUnstable: Bool) throws(Failure)
        -> MetadataVersion
    {
        if let version = MetadataVersion(name: name, allowUnstable: allowUnstable) {
            return version
        }
        let known = MetadataVersion.all.filter { allowUnstable || $0.isProduction }
        throw Failure(
            "Unknown metadata.version '\(name)'. Supported metadata.version are: "
                + known.map(\.description).joined(separator: ", "))
    }

    /// Prints the levels of all features at a release.
    package static func printMapping(_ options: ParsedOptions, _ console: Console) throws(Failure) {
        let name =
            options.value("--release-version") ?? MetadataVersion.latestProduction.description
        let version = try version(name, allowUnstable: true)
        console.print("\(MetadataVersion.featureName)=\(version.rawValue) (\(name))")
        for feature in Feature.allCases {
            console.print("\(feature.rawValue)=\(feature.defaultLevel(at: version))")
        }
    }

    /// Prints the dependencies of each `--feature`.
    package static func printDependencies(_ options: ParsedOptions, _ console: Console)
        throws(Failure)
    {
        let arguments = options.values("--feature")
        guard !arguments.isEmpty else { throw .usage("Missing required argument \"--feature\".") }
        for argument in arguments {
            let (name, level) = try nameAndLevel(argument)
            if name == MetadataVersion.featureName {
                guard let version = MetadataVersion(rawValue: level) else {
                    throw Failure("Unknown metadata.version \(level)")
                }
                console.print("\(name)=\(level) (\(version)) has no dependencies.")
                continue
            }
            guard let feature = Feature(rawValue: name) else {
                throw Failure("Unknown feature: \(name)")
            }
            guard (0...feature.latest).contains(level) else {
                throw Failure("Feature level \(level) is not supported for feature \(name)")
            }
            // Kafka 4.4 has only one feature dependency: eligible leader replicas require
            // `metadata.version` level 23.
            let needed: Int16 = feature == .eligibleLeaderReplicas && level >= 1 ? 23 : 0
            guard let version = MetadataVersion(rawValue: needed) else {
                console.print("\(name)=\(level) has no dependencies.")
                continue
            }
            console.print("\(name)=\(level) requires:")
            console.print("    \(MetadataVersion.featureName)=\(needed) (\(version))")
        }
    }

    /// Parses `feature=level`.
    package static func nameAndLevel(_ text: String) throws(Failure) -> (name: String, level: Int16)
    {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else {
            throw Failure(
                "Can't parse feature=level string \(text): equals sign not found.",
                remedy: "Use a value such as group.version=1.")
        }
        guard let level = Int16(String(parts[1]).trimmed) else {
            throw Failure(
                "Can't parse feature=level string \(text): unable to parse \(parts[1]) as a short.")
        }
        return (String(parts[0]).trimmed, level)
    }
}
