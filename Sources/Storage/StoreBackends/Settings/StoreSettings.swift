import Foundation
import KafkaConfig

/// The remote stores that a node's configuration names.
package struct StoreSettings: Sendable {
    /// The cluster's own store.
    package private(set) var own: StoreOptions?
    /// Another cluster's store, which is opened read-only.
    package private(set) var source: StoreOptions?
    /// The warnings to log at startup, such as why tiered storage is enabled without a store.
    package private(set) var warnings: [String] = []

    /// Creates the settings of a node without a store.
    package init() {}

    /// Reads the configuration. It sends no request and changes no file.
    ///
    /// - Parameter workingDirectory: the base of relative paths.
    package init(
        _ config: BrokerConfig, workingDirectory: String,
        environment: @autoclosure () -> [String: String] = ProcessInfo.processInfo.environment
    ) throws(ConfigError) {
        func options(_ key: String) throws(ConfigError) -> StoreOptions? {
            guard let location = config.setting(key) else { return nil }
            return try StoreOptions(
                location: location, key: key, config, workingDirectory: workingDirectory,
                environment: environment())
        }
        source = try options("martlet.remote.source")
        source?.isReadOnly = true
        own = try options("martlet.remote.storage")
        if config.flag(.remoteLogStorageSystemEnable) {
            try readKafkaKeys(config, workingDirectory, environment())
        } else if own != nil {
            throw .conflict(
                "martlet.remote.storage is set, but remote.log.storage.system.enable is false; "
                    + "remove one of them")
        }
        for store in [own, source] {
            if let path = store?.directory {
                try Self.checkSeparate(path, config, workingDirectory)
            }
        }
    }

    /// A configuration that names no usable store still starts, as it did in version 0.1.0.
    private mutating func readKafkaKeys(
        _ config: BrokerConfig, _ workingDirectory: String, _ environment: [String: String]
    ) throws(ConfigError) {
        let key = "remote.log.storage.manager.class.name"
        switch config.setting(key) {
        case AivenSettings.className:
            let aiven = try AivenSettings(config)
            warnings += aiven.warnings
            guard own == nil else { return }
            own = try aiven.store(workingDirectory: workingDirectory, environment: environment)
            if own == nil { disable(aiven.unsupportedBackend) }
        case _ where own != nil: break
        case let name?: disable("Martlet cannot run the plug-in \(name) (\(key))")
        case nil: useDefaultDirectory(config, workingDirectory)
        }
    }

    private mutating func disable(_ reason: String) {
        warnings.append(
            "tiered storage is unavailable although remote.log.storage.system.enable is true: "
                + "\(reason); set martlet.remote.storage to a bucket or a shared directory")
    }

    // MARK: Directories

    private mutating func useDefaultDirectory(_ config: BrokerConfig, _ workingDirectory: String) {
        let isAlone =
            config.isController && config.quorumBootstrapServers.isEmpty
            && config.quorumVoters.allSatisfy { $0.id == config.nodeID }
        guard isAlone else { return disable("a multi-node cluster has no default store") }
        let logs = Self.resolved(StoreOptions.absolute(config.logDirs[0], in: workingDirectory))
        let path = logs + "-remote"
        guard (try? Self.checkSeparate(path, config, workingDirectory)) != nil else {
            return disable("the default store \(path) overlaps another directory of the node")
        }
        if Self.device(of: path) == nil {
            let parent = Self.existingAncestor(of: path)
            // In a container, the parent of a mounted log directory does not outlive the container.
            guard Self.device(of: parent) == Self.device(of: Self.existingAncestor(of: logs)) else {
                return disable("the default store \(path) would be outside the volume \(logs)")
            }
            guard access(parent, W_OK) == 0 else {
                return disable("the default store \(path) cannot be created")
            }
        }
        own = StoreOptions(.directory(path))
    }

    /// Kafka rejects unknown directories in `log.dirs`, and a store must contain only objects.
    private static func checkSeparate(
        _ store: String, _ config: BrokerConfig, _ workingDirectory: String
    ) throws(ConfigError) {
        var others = config.logDirs.map { (key: "log.dirs", path: $0) }
        for key in ["metadata.log.dir", "martlet.remote.cache.dir"] {
            if let path = config.setting(key) { others.append((key, path)) }
        }
        let names = resolved(store).split(separator: "/")
        for (key, path) in others {
            let other = resolved(StoreOptions.absolute(path, in: workingDirectory))
            guard zip(names, other.split(separator: "/")).allSatisfy(==) else { continue }
            throw .conflict(
                "the remote store \(store) and the directory \(path) of \(key) must not contain "
                    + "each other; choose another directory for the store")
        }
    }

    /// Resolves the symbolic links and `..` components of an absolute path, which need not exist.
    private static func resolved(_ path: String) -> String {
        var result = ""
        for name in path.split(separator: "/") {
            result = name == ".." ? parent(of: result) : "\(result)/\(name)"
            guard let real = realpath(result, nil) else { continue }
            result = String(cString: real)
            free(real)
        }
        return result
    }

    private static func parent(of path: String) -> String {
        String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
    }

    private static func existingAncestor(of path: String) -> String {
        if path.isEmpty { return "/" }
        return device(of: path) == nil ? existingAncestor(of: parent(of: path)) : path
    }

    /// Returns the device of the file system that contains a path; `nil` if it does not exist.
    private static func device(of path: String) -> UInt64? {
        var status = stat()
        return stat(path, &status) == 0 ? UInt64(status.st_dev) : nil
    }
}
