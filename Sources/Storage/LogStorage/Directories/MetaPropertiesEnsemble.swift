import KafkaWire

/// The `meta.properties` of all log directories of one node, with consistency checks.
public struct MetaPropertiesEnsemble: Sendable {
    /// The result of reading one directory.
    public enum Found: Sendable {
        /// No `meta.properties`: not formatted, or replaced by an empty disk.
        case empty
        case valid(MetaProperties)
        /// The file is unreadable or malformed. The directory starts offline.
        case failed(LogDirectoryError)
    }
    /// A directory and the result of reading it.
    public struct Entry: Sendable {
        public var directory: String
        public var found: Found
    }

    /// One entry for each directory, sorted by path.
    public private(set) var entries: [Entry]
    /// The directory of the metadata log, which must be readable; one of `entries`.
    public let metadataDirectory: String?

    /// Reads each directory's `meta.properties`. A failure is recorded in the entry instead of
    /// being thrown.
    public static func load(
        directories: [String], metadataDirectory: String?, from fileSystem: any FileSystem
    ) -> MetaPropertiesEnsemble {
        let all = Set(directories).union(metadataDirectory.map { [$0] } ?? [])
        let entries = all.sorted().map { directory in
            Entry(directory: directory, found: find(in: directory, fileSystem))
        }
        return MetaPropertiesEnsemble(entries: entries, metadataDirectory: metadataDirectory)
    }

    private static func find(in directory: String, _ fileSystem: any FileSystem) -> Found {
        do throws(LogDirectoryError) {
            guard let found = try MetaProperties.read(from: directory, in: fileSystem) else {
                return .empty
            }
            return .valid(found)
        } catch {
            return .failed(error)
        }
    }

    /// The properties that could be read, by directory.
    public var valid: [(directory: String, properties: MetaProperties)] {
        entries.compactMap { entry in
            guard case .valid(let properties) = entry.found else { return nil }
            return (entry.directory, properties)
        }
    }
    /// Directories without a `meta.properties`.
    public var emptyDirectories: [String] {
        entries.compactMap { entry in
            guard case .empty = entry.found else { return nil }
            return entry.directory
        }
    }
    /// Directories whose `meta.properties` cannot be read, with the reason.
    public var failedDirectories: [(directory: String, error: LogDirectoryError)] {
        entries.compactMap { entry in
            guard case .failed(let error) = entry.found else { return nil }
            return (entry.directory, error)
        }
    }
    /// The cluster ID, if any directory specifies one.
    public var clusterID: String? { valid.lazy.compactMap(\.properties.clusterID).first }
    /// The node ID, if any directory specifies one.
    public var nodeID: BrokerID? { valid.lazy.compactMap(\.properties.nodeID).first }
    /// Returns the ID of a directory, if it has one.
    public func directoryID(of directory: String) -> KafkaUUID? {
        valid.first { $0.directory == directory }?.properties.directoryID
    }

    /// Checks that all directories belong to one cluster and one node, that no directory ID is
    /// reserved or duplicated, and that the metadata directory is readable.
    ///
    /// `clusterID` and `nodeID` are the values expected by the configuration, or `nil` if not yet
    /// known.
    public func verify(
        clusterID expectedClusterID: String? = nil, nodeID expectedNodeID: BrokerID? = nil,
        requireValid: Bool = false
    ) throws(LogDirectoryError) {
        if requireValid, valid.isEmpty {
            let all = entries.map(\.directory).joined(separator: ", ")
            throw .inconsistent(
                "no readable \(MetaProperties.fileName) in \(all); format the directories first "
                    + "(martlet storage format)")
        }
        var cluster = expectedClusterID
        var node = expectedNodeID
        var owners: [KafkaUUID: String] = [:]
        for (directory, properties) in valid {
            let path = SmallFile.path(directory, MetaProperties.fileName)
            try Self.check(properties, path, cluster: &cluster, node: &node)
            guard let id = properties.directoryID else { continue }
            if id.high == 0, id.low < 100 {
                throw .inconsistent("\(path): the directory.id \(id) is reserved")
            }
            if let other = owners.updateValue(directory, forKey: id) {
                throw .inconsistent("\(other) and \(directory) both have the directory.id \(id)")
            }
        }
        if let failed = failedDirectories.first(where: { $0.directory == metadataDirectory }) {
            throw .inconsistent("the metadata log directory cannot be used: \(failed.error)")
        }
    }

    private static func check(
        _ properties: MetaProperties, _ path: String, cluster: inout String?, node: inout BrokerID?
    ) throws(LogDirectoryError) {
        if let found = properties.clusterID {
            if let cluster, cluster != found {
                throw .inconsistent("\(path): cluster.id is \(found), but \(cluster) is expected")
            }
            cluster = found
        }
        if let found = properties.nodeID {
            if let node, node != found {
                throw .inconsistent(
                    "\(path): node.id is \(found), but \(node) is expected; set node.id=\(found) "
                        + "to use this data, or choose an empty directory for a new node")
            }
            node = found
        }
    }

    /// Assigns an ID to every readable directory that lacks one, formats the empty directories, and
    /// writes the changes.
    ///
    /// Directories that cannot be written become `failed`. Empty ones are skipped unless both IDs
    /// are known from the arguments or from another directory, and so are those in `skipped`.
    public mutating func complete(
        clusterID: String?, nodeID: BrokerID?, skipping skipped: Set<String> = [],
        in fileSystem: any FileSystem,
        using generator: inout some RandomNumberGenerator
    ) {
        let cluster = clusterID ?? self.clusterID
        let node = nodeID ?? self.nodeID
        for index in entries.indices where !skipped.contains(entries[index].directory) {
            var changed: MetaProperties
            switch entries[index].found {
            case .failed: continue
            case .empty:
                guard let cluster, let node else { continue }
                changed = MetaProperties(clusterID: cluster, nodeID: node, directoryID: nil)
            case .valid(let properties): changed = properties
            }
            guard changed.directoryID == nil else { continue }
            changed.directoryID = unusedID(&generator)
            do throws(LogDirectoryError) {
                try changed.write(to: entries[index].directory, in: fileSystem)
                entries[index].found = .valid(changed)
            } catch {
                entries[index].found = .failed(error)
            }
        }
    }

    private func unusedID(_ generator: inout some RandomNumberGenerator) -> KafkaUUID {
        while true {
            let id = KafkaUUID.random(using: &generator)
            if !valid.contains(where: { $0.properties.directoryID == id }) { return id }
        }
    }
}
