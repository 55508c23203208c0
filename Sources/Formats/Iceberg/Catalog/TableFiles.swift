/// The store of a table's files. Each call blocks until it has an outcome.
///
/// Locations are absolute, such as `file:///…`, `/…` or `s3://…`.
package protocol TableFiles {
    /// Returns a whole file.
    func read(_ location: String) throws(TableFileError) -> [UInt8]

    /// Returns exactly these bytes of a file, or throws if it is shorter.
    func read(_ location: String, range: Range<Int>) throws(TableFileError) -> [UInt8]

    /// Starts a file. Callers use unique names, and never overwrite a file.
    func create(_ location: String) throws(TableFileError) -> any TableFileWriter

    /// Returns the finished files at any depth below a prefix that ends with a slash.
    func list(prefix: String) throws(TableFileError) -> [ListedFile]

    /// Deletes a file. It is not an error if the file is missing.
    func delete(_ location: String) throws(TableFileError)
}

extension TableFiles {
    /// Creates a whole file, which is durable when this returns.
    package func write(_ bytes: [UInt8], to location: String) throws(TableFileError) {
        let writer = try create(location)
        defer { writer.abandon() }
        try writer.append(bytes)
        try writer.finish()
    }
}

/// A file that is being written.
package protocol TableFileWriter: AnyObject {
    /// Adds bytes at the end.
    func append(_ bytes: [UInt8]) throws(TableFileError)

    /// Completes the file. It is durable when this returns, and invisible before this is called.
    func finish() throws(TableFileError)

    /// Discards an unfinished file. It is safe after an error, and has no effect after `finish`.
    func abandon()
}

/// A file in a listing.
package struct ListedFile: Equatable, Sendable {
    /// The location, which starts with the prefix exactly as the caller spelled it.
    package var location: String
    package var size: Int

    package init(location: String, size: Int) {
        self.location = location
        self.size = size
    }
}

/// A failed operation on a table's files.
package struct TableFileError: Error, Equatable, CustomStringConvertible {
    /// Whether the store reported that the file does not exist, or anything else went wrong.
    package enum Kind: Sendable { case missing, failed }

    package let kind: Kind
    package let description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }
}
