import LogStorage
import PosixFiles

/// Finds the files below a directory that `dump-log` understands.
enum DirectoryWalk {
    private static let suffixes = [
        ".log", ".index", ".timeindex", ".txnindex", ".snapshot", ".checkpoint",
    ]

    /// Returns `path` if it is a file, or else the supported files below it, sorted by path.
    static func files(_ path: String) throws -> [String] {
        let fileSystem = PosixFileSystem()
        guard let status = try fileSystem.status(path), status.isDirectory else { return [path] }
        var found: [String] = []
        for name in try fileSystem.list(path).sorted() {
            let child = path + "/" + name
            if try fileSystem.status(child)?.isDirectory == true {
                found += try files(child)
            } else if suffixes.contains(where: name.hasSuffix), name != RemoteHeadMarker.name {
                found.append(child)
            }
        }
        return found
    }
}
