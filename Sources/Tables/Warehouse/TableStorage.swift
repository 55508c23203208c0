import Iceberg
import KafkaText
import LogStorage
import PosixFiles
import Synchronization

/// Opens the files of tables, and keeps the marker that ties a warehouse to one cluster.
///
/// The marker is an empty file named `CLUSTER_ID.RANDOM`. The catalog records its name, so a node
/// that does not find it has the wrong directory or none. All calls block.
package final class TableStorage: Sendable {
    /// How long a bucket's marker is trusted. A directory's is checked for each operation.
    private static let bucketValidity = Duration.seconds(60)

    package let settings: WarehouseSettings
    /// Receives the failures that do not fail an operation.
    package let warn: @Sendable (String) -> Void
    private let stores: BucketStores
    private let verified = Mutex<(marker: String, until: ContinuousClock.Instant)?>(nil)

    /// Creates nothing and sends no request.
    package init(_ settings: WarehouseSettings, warn: @escaping @Sendable (String) -> Void) {
        self.settings = settings
        self.warn = warn
        stores = BucketStores(warn: warn)
    }

    private var markers: String { ownDirectory + "cluster/" }
    /// The directory with an empty file for each cluster whose catalog has had a table.
    private var catalogs: String { ownDirectory + "catalog/" }
    private var ownDirectory: String {
        "\(settings.directory ?? settings.location)/\(WarehouseSettings.ownDirectory)/"
    }

    private var bucket: BucketFiles { BucketFiles(stores: stores) { [settings] _ in settings.s3 } }

    /// Returns the name of a marker of the cluster. Creates the warehouse and the marker if needed.
    ///
    /// - Throws: if another cluster has a marker there.
    package func claim(for clusterID: String) throws(TableFileError) -> String {
        if let own = try ownMarkers(clusterID).first { return own }
        let name = "\(clusterID).\(randomName())"
        try createEmpty(name, in: markers)
        // Of two clusters that claim it at the same time, at least one sees the other.
        _ = try ownMarkers(clusterID)
        return name
    }

    /// Records that the cluster's catalog has stored its claim, and is about to get a table.
    package func noteCatalog(of clusterID: String) throws(TableFileError) {
        guard try catalogNote(of: clusterID) == nil else { return }
        do { try createEmpty(clusterID, in: catalogs) } catch {
            // Another process may have created it first.
            guard try catalogNote(of: clusterID) != nil else { throw error }
        }
    }

    /// Returns the file that `noteCatalog` has written, if there is one.
    package func catalogNote(of clusterID: String) throws(TableFileError) -> String? {
        try names(in: catalogs).contains(clusterID) ? catalogs + clusterID : nil
    }

    /// Returns the files inside the warehouse.
    ///
    /// - Throws: unless the warehouse has the marker, or if it has another cluster's.
    package func files(marker: String, of clusterID: String) throws(TableFileError)
        -> any TableFiles
    {
        // After a restore, the catalog names the marker with the ID of the former cluster.
        let name = "\(clusterID).\(Self.parts(ofMarker: marker).random)"
        let isTrusted = verified.withLock { $0?.marker == marker && $0?.until ?? .now > .now }
        if settings.directory != nil || !isTrusted {
            guard try ownMarkers(clusterID, recorded: marker).contains(name) else {
                throw TableFileError(
                    .failed,
                    "the warehouse \(settings.location) lacks the marker that this cluster wrote "
                        + "there. Mount it, and check that all nodes with martlet.table.warehouse "
                        + "share it. If its files are lost for good, create the empty file "
                        + markers + name)
            }
            verified.withLock { $0 = (marker, .now + Self.bucketValidity) }
        }
        if let root = settings.directory {
            return DirectoryFiles(settings: settings, root: root, evidence: markers + name)
        }
        return BucketFiles(stores: stores) { [settings] location throws(TableFileError) in
            guard settings.names(of: location) != nil else { throw settings.outside(location) }
            return settings.s3
        }
    }

    private static func parts(ofMarker name: String) -> (clusterID: String, random: String) {
        guard let period = name.lastIndex(of: ".") else { return ("", name) }
        return (String(name[..<period]), String(name[period...].dropFirst()))
    }

    private func createEmpty(_ name: String, in directory: String) throws(TableFileError) {
        guard settings.directory != nil else { return try bucket.write([], to: directory + name) }
        try stored {
            let fileSystem = PosixFileSystem()
            var existing = directory.split(separator: "/")
            var top: String { "/" + existing.joined(separator: "/") }
            while try fileSystem.status(top) == nil { existing.removeLast() }
            try fileSystem.createDirectory(String(directory.dropLast()))
            try fileSystem.open(directory + name, .create).sync()
            try DirectoryFiles.syncParents(of: directory + name, upTo: top)
        }
    }

    private func names(in directory: String) throws(TableFileError) -> [String] {
        guard settings.directory != nil else {
            return try bucket.list(prefix: directory).map {
                String($0.location.dropFirst(directory.count))
            }
        }
        let fileSystem = PosixFileSystem()
        return try stored {
            try fileSystem.status(directory) == nil ? [] : fileSystem.list(directory)
        }
    }

    /// Returns the cluster's markers. Throws for another cluster's, which a default warehouse may
    /// have unless it is the one that the catalog has `recorded`.
    private func ownMarkers(_ clusterID: String, recorded: String? = nil) throws(TableFileError)
        -> [String]
    {
        let names = try names(in: markers).filter {
            let owner = Self.parts(ofMarker: $0).clusterID
            return !owner.isEmpty && (!settings.isDefault || owner == clusterID || $0 == recorded)
        }
        for name in names {
            let (owner, random) = Self.parts(ofMarker: name)
            guard owner != clusterID else { continue }
            throw TableFileError(
                .failed,
                "the warehouse \(settings.location) belongs to cluster \(owner), and this is "
                    + "cluster \(clusterID). Set another martlet.table.warehouse. If that cluster "
                    + "is gone for good, rename \(markers)\(name) to \(clusterID).\(random)")
        }
        return names
    }

    /// Returns the files of a table in an external catalog: in any bucket, but on the local file
    /// system only inside the warehouse.
    ///
    /// - Parameter s3: returns the current settings for a location in a bucket.
    package func files(
        ofTableAt location: String,
        s3: @escaping @Sendable (String) throws(TableFileError) -> S3Settings
    ) throws(TableFileError) -> any TableFiles {
        if FileLocation(location)?.bucket != nil {
            return BucketFiles(stores: stores, settings: s3)
        }
        guard let root = settings.directory, let names = settings.names(of: location) else {
            throw settings.outside(location)
        }
        // The catalog has written the table's first metadata file there.
        let evidence = ([root] + names).joined(separator: "/")
        let files = DirectoryFiles(settings: settings, root: root, evidence: evidence)
        try files.checkMounted()
        return files
    }
}

extension WarehouseSettings {
    /// Returns the error for a location that must not be accessed.
    func outside(_ other: String) -> TableFileError {
        TableFileError(
            .failed,
            "\(other) is not inside the warehouse \(location); check martlet.table.warehouse")
    }
}

extension TableFiles {
    /// Creates a directory for an engine that does not create it itself. Buckets need none.
    package func prepare(directory location: String) throws(TableFileError) {
        try (self as? DirectoryFiles)?.createDirectory(location)
    }
}
