/// The marker file in a copy that has been renamed to its partition's name while the original still
/// has that name.
///
/// If the node finds two directories for a partition, it uses the one without the marker. If there
/// is only one, the marker is ignored, because the original has already been set aside.
public enum PlacedCopyMarker {
    public static let fileName = "placed-copy"

    /// Writes the marker durably.
    public static func write(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        _ = try fileSystem.open(path(directory), .create)
        try fileSystem.syncDirectory(directory)
    }

    public static func isIn(
        _ directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) -> Bool {
        try fileSystem.status(path(directory)) != nil
    }

    /// Removes the marker if it exists.
    public static func remove(
        from directory: String, _ fileSystem: any FileSystem
    ) throws(FileError) {
        if try isIn(directory, fileSystem) { try fileSystem.remove(path(directory)) }
    }

    private static func path(_ directory: String) -> String { SmallFile.path(directory, fileName) }
}
