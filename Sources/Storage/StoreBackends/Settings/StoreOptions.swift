import Foundation
import KafkaConfig
import KafkaText
import LogStorage
import PosixFiles
import RemoteLog

/// The location of a remote store, and how to reach it.
package struct StoreOptions: Sendable {
    enum Backend: Sendable {
        /// An absolute path.
        case directory(String)
        case s3(S3Options)
    }

    let backend: Backend
    /// The string that precedes every key.
    let prefix: String
    /// Whether messages omit the prefix.
    var hidesPrefix = false
    /// Whether the prefix was configured as a string, whose trailing slash messages must show.
    var hasRawPrefix = false
    /// Whether the opened store rejects writes and deletions.
    package var isReadOnly = false

    init(_ backend: Backend, prefix: String = "") {
        self.backend = backend
        self.prefix = prefix
    }

    /// Parses `s3://bucket/prefix`, a directory's path or a `file:` URL.
    ///
    /// - Parameters:
    ///   - key: the config key or option that has this value, for messages.
    ///   - config: provides the `martlet.remote.s3.*` keys.
    ///   - workingDirectory: the base of a relative path.
    package init(
        location: String, key: String, _ config: BrokerConfig, workingDirectory: String,
        environment: [String: String]
    ) throws(ConfigError) {
        let parts = location.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
        let scheme = parts.count == 2 ? parts[0].lowercased() : nil
        let rest = String(parts.last ?? "")
        func invalid(_ reason: String) -> ConfigError {
            .invalidValue(
                name: key, value: rest.contains("@") ? "[hidden]" : location, reason: reason)
        }
        let usage = "expected s3://bucket/prefix or the path of a directory"
        switch scheme {
        case "s3":
            let bucket = String(rest.prefix { $0 != "/" })
            guard !bucket.contains(":"), !rest.contains("@"), !rest.contains("?") else {
                throw invalid(
                    "\(usage); set the endpoint and credentials with the martlet.remote.s3.* keys")
            }
            let names = rest.dropFirst(bucket.count).split(separator: "/")
            guard !names.contains("."), !names.contains("..") else {
                throw invalid("the prefix must not contain . or ..")
            }
            let options = try S3Options(
                bucket: bucket, keys: .forLocation(key, config), config, environment: environment)
            self.init(.s3(options), prefix: names.map { $0 + "/" }.joined())
        case nil where location.lowercased().hasPrefix("s3:") || location.isEmpty:
            throw invalid(usage)
        case nil where location.hasPrefix("~"): throw invalid("write the path without ~")
        case nil:
            let path = location.droppingBytePrefix("file:").map(String.init) ?? location
            self.init(.directory(Self.absolute(path, in: workingDirectory)))
        case "file" where rest.hasPrefix("/"):
            self.init(.directory(Self.absolute(rest, in: workingDirectory)))
        default:
            throw invalid(
                "\(usage); for an S3-compatible service, also set martlet.remote.s3.endpoint")
        }
    }

    /// The location for messages. It contains no credentials.
    package var location: String {
        let base =
            switch backend {
            case .directory(let path): path
            case .s3(let options): "s3://\(options.bucket.name)"
            }
        if prefix.isEmpty { return base }
        if hidesPrefix { return "\(base)/<prefix>" }
        return "\(base)/\(prefix.hasSuffix("/") && !hasRawPrefix ? prefix.dropLast() : prefix[...])"
    }

    /// The root of a directory store; `nil` for a bucket.
    package var directory: String? { if case .directory(let path) = backend { path } else { nil } }

    /// Returns the store, without sending a request.
    ///
    /// - Parameters:
    ///   - nodeID: the node that writes to the store; `nil` for a tool.
    ///   - warn: receives the failures that do not fail a request.
    package func open(
        nodeID: Int32? = nil, warn: @escaping @Sendable (String) -> Void
    ) throws(StoreError) -> any RemoteStore {
        let store: any RemoteStore
        switch backend {
        case .directory(let path):
            let writer = nodeID.map { "node-\($0)" } ?? "tool-\(UInt64.random(in: 0 ... .max))"
            let objects = ObjectFiles(
                root: path, prefix: prefix, writer: writer, fileSystem: PosixFileSystem())
            store = DirectoryStore(objects, location: location)
        case .s3(let options):
            store = try S3Store(options, prefix: prefix, location: location, warn: warn)
        }
        return isReadOnly ? ReadOnlyStore(base: store) : store
    }

    /// Returns an absolute path without empty and `.` components.
    static func absolute(_ path: String, in workingDirectory: String) -> String {
        let whole = path.hasPrefix("/") ? path : "\(workingDirectory)/\(path)"
        return "/" + whole.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
    }
}

extension BrokerConfig {
    /// Returns the trimmed value that the config sets for a key; `nil` if it is unset or empty.
    func setting(_ key: String) -> String? {
        guard let text = staticConfigs[key]?.javaTrimmed, !text.isEmpty else { return nil }
        return text
    }

    /// Returns the trimmed value of one of the node's own keys; `nil` if it is unset or empty.
    func setting(_ key: ConfigKey<String>) -> String? { setting(key.name) }

    /// Returns the value of a boolean key, which need not be defined; `nil` if it is unset.
    func switchSetting(_ key: String) throws(ConfigError) -> Bool? {
        guard let text = setting(key) else { return nil }
        guard let value = Bool(text.lowercased()) else {
            throw .invalidValue(name: key, value: text, reason: "expected true or false")
        }
        return value
    }
}
