import CommandLineSupport
import Foundation

/// The volumes of a container, and the log directory that they imply.
struct Volumes {
    /// The log directory of Martlet's own image.
    static let defaultLogDirectory = "/var/lib/martlet/data"
    /// The log directories of Kafka's images, and the mount points of their usual volumes.
    private static let directories: [(path: String, mountPoints: [String])] = [
        ("/bitnami/kafka/data", ["/bitnami", "/bitnami/kafka"]),
        ("/tmp/kafka-logs", []), ("/tmp/kraft-combined-logs", []),
        // Last, because the `-apache` image always has a volume here.
        ("/var/lib/kafka/data", ["/var/lib/kafka"]),
    ]

    let container: Container

    /// The default log directory: the first one that is formatted, or else the first one on a
    /// volume, because records that are written beside a volume are lost with the container.
    var logDirectory: String {
        let paths = [Self.defaultLogDirectory] + Self.directories.map(\.path)
        let formatted = paths.first { container.firstExisting([$0 + "/meta.properties"]) != nil }
        let mounts = mountPoints
        let mounted = Self.directories.first {
            !mounts.isDisjoint(with: $0.mountPoints + [$0.path])
        }
        return container.root + (formatted ?? mounted?.path ?? Self.defaultLogDirectory)
    }

    /// The fifth field of each line of `mountinfo`; empty if `/proc` is not mounted.
    private var mountPoints: Set<String> {
        let table = (try? TextFile.read(container.root + "/proc/self/mountinfo")) ?? ""
        return Set(
            table.split(separator: "\n").compactMap {
                $0.split(separator: " ").dropFirst(4).first.map(String.init)
            })
    }

    /// Throws if the node cannot write to `directory`, or cannot create it, because it belongs to
    /// another user. That is the case for a volume that another image has written.
    static func checkOwner(of directory: String) throws(Failure) {
        var path = directory
        while !TextFile.exists(path), let slash = path.lastIndex(of: "/") {
            path = String(path[..<slash])
        }
        var status = stat()
        guard access(path, W_OK) != 0, errno == EACCES, stat(path, &status) == 0 else { return }
        let images: [uid_t: String] = [1000: "apache", 1001: "bitnami"]
        let image = images[status.st_uid].map { "Use the image whose tag ends in -\($0), or run" }
        throw Failure(
            "Cannot write to the log directory \(directory): \(path) belongs to user "
                + "\(status.st_uid), and the node runs as user \(geteuid()).",
            remedy: "\(image ?? "Run") the container with --user \(status.st_uid), or change the "
                + "directory's owner.")
    }
}
