import Foundation
import Iceberg
import KafkaConfig
import KafkaText
import StoreBackends

/// The directory or bucket that holds a cluster's tables, and how to reach it (ADR 68).
package struct WarehouseSettings: Codable, Sendable, Equatable {
    /// The directory below the warehouse that holds Martlet's own files.
    static let ownDirectory = ".martlet"
    /// The characters that Iceberg's readers treat as part of a URL or of a glob pattern.
    private static let unsafeCharacters = "?#%*[]{}\\:"
    private static let key = ConfigKey.martletTableWarehouse.name

    /// `file:///path` or `s3://bucket/prefix`, without percent encoding or a trailing slash.
    package let location: String
    /// The settings for the warehouse's bucket, and for those of an external catalog.
    package let s3: S3Settings
    /// Whether this is the default beside a log directory. It outlives each cluster whose log
    /// directory is deleted, so it may hold the tables of earlier clusters.
    package var isDefault = false

    /// Parses the value of `martlet.table.warehouse`. A relative path starts at `workingDirectory`.
    package init(_ text: String, s3: S3Settings, workingDirectory: String) throws(ConfigError) {
        func invalid(_ reason: String) -> ConfigError {
            .invalidValue(
                name: Self.key, value: text.contains("@") ? "[hidden]" : text, reason: reason)
        }
        let store = try s3.options(for: text.javaTrimmed, workingDirectory: workingDirectory)
        let path = store.directory.map {
            $0.split(separator: "/").contains("..") ? resolved($0) : $0
        }
        location = path.map { "file://" + $0 } ?? store.location
        self.s3 = s3
        guard let names = FileLocation(location)?.names, path == nil || !names.isEmpty else {
            throw invalid("expected s3://bucket/prefix or the path of a directory other than /")
        }
        guard names.allSatisfy(Self.isSafe) else {
            throw invalid(
                "readers of tables cannot open a path with one of \(Self.unsafeCharacters); "
                    + "choose another")
        }
    }

    private static func isSafe(_ name: String) -> Bool {
        !name.utf8.contains { $0 < 0x20 || unsafeCharacters.utf8.contains($0) }
    }

    /// The absolute path of a directory warehouse; nil for a bucket.
    package var directory: String? { location.droppingBytePrefix("file://").map(String.init) }

    /// Checks that the warehouse neither contains nor lies in a directory or store of the node.
    package func checkSeparate(from node: NodeWarehouse) throws(ConfigError) {
        func names(_ path: String) -> [Substring] {
            guard !path.hasPrefix("s3://") else { return path.split(separator: "/") }
            let whole = path.hasPrefix("/") ? path : "\(node.workingDirectory)/\(path)"
            return ["file:"] + resolved(whole).split(separator: "/")
        }
        let own = names(directory ?? location)
        for other in node.others where zip(own, names(other.path)).allSatisfy(==) {
            throw .conflict(
                "the warehouse \(directory ?? location) and \(other.path) of \(other.key) must not "
                    + "contain each other; choose another location for \(Self.key)")
        }
    }

    /// Returns the names from the warehouse down to a location, or nil if it lies elsewhere or
    /// among Martlet's own files.
    package func names(of location: String) -> [String]? {
        guard let root = FileLocation(self.location), let other = FileLocation(location),
            root.bucket == other.bucket,
            other.names.starts(with: root.names, by: { $0.hasSameBytes(as: $1) })
        else { return nil }
        let names = Array(other.names.dropFirst(root.names.count))
        return names.first == Self.ownDirectory ? nil : names
    }

    /// Returns the location of a new table. The UUID keeps it apart from a former table's files.
    package func location(of table: TableIdentifier, uuid: String) -> String {
        let names = [table.namespace.joined(separator: "_"), table.name].map { name in
            String(
                name.prefix(100).map {
                    $0.isASCII && ($0.isLetter || $0.isNumber) || $0 == "-" ? $0 : "_"
                })
        }
        return "\(location)/\(names[0])/\(names[1])-\(uuid)"
    }

    /// Returns whether a table may have this location: below the warehouse, and readable by all.
    package func admits(tableAt location: String) -> Bool {
        guard let names = names(of: location) else { return false }
        return !names.isEmpty && names.allSatisfy(Self.isSafe)
    }
}

/// A parsed location of a file, in any of the spellings that Iceberg's writers use.
struct FileLocation {
    /// The bucket; nil for the local file system.
    let bucket: String?
    /// The components of the path or key. None is `.` or `..`.
    let names: [String]
    /// The object's key or the file's path, without the leading slash.
    let key: String

    init?(_ text: String) {
        let rest: Substring
        if let object = ["s3://", "s3a://", "s3n://"].lazy.compactMap(text.droppingBytePrefix).first
        {
            bucket = String(object.prefix { $0 != "/" })
            rest = object.drop { $0 != "/" }
        } else {
            bucket = nil
            rest =
                text.droppingBytePrefix("file://") ?? text.droppingBytePrefix("file:") ?? text[...]
            guard rest.utf8.first == UInt8(ascii: "/") else { return nil }
        }
        key = String(decoding: rest.utf8.dropFirst(), as: UTF8.self)
        names = key.utf8.split(separator: UInt8(ascii: "/")).map { String(Substring($0)) }
        guard !names.contains("."), !names.contains(".."), !text.utf8.contains(0) else {
            return nil
        }
    }
}

/// Resolves the symbolic links and `..` components of an absolute path, which need not exist.
func resolved(_ path: String) -> String {
    if let real = realpath(path, nil) {
        defer { free(real) }
        return String(cString: real)
    }
    guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return path }
    let parent = resolved(String(path[..<slash]))
    if path[slash...] == "/" || path[slash...] == "/." { return parent }
    guard path[slash...] == "/.." else { return parent + path[slash...] }
    return String(parent[..<(parent.lastIndex(of: "/") ?? parent.startIndex)])
}
