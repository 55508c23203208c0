import KafkaWire

/// A file in the directory of a log with a remote head, which keeps Apache Kafka from opening it.
///
/// Kafka does not see the segments that Martlet uploaded. It would raise the log start offset to
/// the first local segment, and Martlet would later delete the remote records below it. Kafka fails
/// to start on an index file whose name is not an offset, and its error quotes that name.
package enum RemoteHeadMarker {
    package static let name = "remote-records-need-martlet.txnindex"
    private static let text = """
        The oldest records of this partition exist only in Martlet's remote store. This file keeps
        Apache Kafka from starting, because it would lose them. See "Going back to Kafka" in
        Martlet's documentation before you delete it.

        """

    /// Creates the file unless it exists. It is durable once the directory is synced.
    static func create(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        let path = SmallFile.path(directory, name)
        guard try fileSystem.status(path) == nil else { return }
        let file = try fileSystem.open(path, .create)
        let bytes = Array(text.utf8)
        // Bytes have no padding.
        try unsafe file.write(bytes.span.bytes, at: 0)
    }

    /// Removes the file if it exists.
    static func remove(in directory: String, _ fileSystem: any FileSystem) throws(FileError) {
        try fileSystem.removeTree(SmallFile.path(directory, name))
    }
}
