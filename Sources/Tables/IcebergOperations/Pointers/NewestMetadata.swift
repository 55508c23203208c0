import Iceberg
import KafkaText

/// A table's newest metadata file, for a catalog that was restored to an older state (ADR 87).
package struct NewestMetadata {
    package let location: String
    package let metadata: TableMetadata

    /// Searches the directory of `file` for later versions of the table `uuid`. Returns nil if
    /// there is none.
    ///
    /// - Throws: `TableFileError` if the warehouse fails.
    package init?(after file: String, uuid: String, in files: any TableFiles) throws {
        let directory = String(file.dropLast(file.fileName.count))
        let known = Self.version(of: file)
        let later = try files.list(prefix: directory).map(\.location)
            .filter { $0.hasSuffix(".metadata.json") && Self.version(of: $0) > known }
        let versions = Dictionary(grouping: later, by: Self.version(of:))
        for (_, locations) in versions.sorted(by: { $0.key > $1.key }) {
            // Of two files with one version, the earlier is usually from a failed commit.
            let found = try locations.sorted().compactMap { try Self(reading: $0, in: files) }
                .filter { $0.metadata.uuid == uuid }
                .max { $0.metadata.lastUpdated < $1.metadata.lastUpdated }
            guard let found else { continue }
            self = found
            return
        }
        return nil
    }

    /// Returns nil for a file that is gone or invalid, which cannot be registered.
    private init?(reading location: String, in files: any TableFiles) throws {
        guard let bytes = try unlessMissing({ try files.read(location) }),
            let metadata = try? TableMetadata(parsing: bytes)
        else { return nil }
        self.location = location
        self.metadata = metadata
    }

    /// Returns the number of commits from `file` to this one, or nil unless its log lists `file`.
    package func commits(since file: String) -> Int? {
        let log = metadata.metadataLog
        return log.lastIndex { $0.file.fileName == file.fileName }.map { log.count - $0 }
    }

    /// Returns the number at the start of a metadata file's name, or -1.
    static func version(of location: String) -> Int {
        Int(location.fileName.prefix { $0 != "-" }) ?? -1
    }

    /// Returns the instruction to make `file` the current metadata of a table in the built-in
    /// catalog. It ends with a shell command, so nothing may follow it on its line.
    package static func advice(toRegister file: String, as table: TableIdentifier) -> String {
        let namespace = table.namespace.map { PercentEncoding.encode($0) }.joined(separator: "%1F")
        let body = JSONValue.members([
            "name": .string(table.name), "metadata-location": .string(file),
            "overwrite": .boolean(true),
        ])
        let json = String(decoding: body.bytes, as: UTF8.self).split(
            separator: "'", omittingEmptySubsequences: false
        ).joined(separator: "\\u0027")
        return "Do not drop the table. Set GATEWAY to the URL of a node's gateway, such as "
            + "http://localhost:8082, add --user if it requires authentication, and run: "
            + "curl --fail-with-body -H 'Content-Type: application/json' -d '\(json)' "
            + "\"$GATEWAY/iceberg/v1/namespaces/\(namespace)/register\""
    }
}
