import LogStorage

/// A bucket or directory that holds a cluster's objects. Keys are relative to its prefix.
///
/// A completed write or deletion is visible to every later request. A request that failed may still
/// take effect, at any later time, so a key must never be used for two different contents.
package protocol RemoteStore: Sendable {
    /// The store's location, without credentials, for messages.
    var location: String { get }
    /// Starts a request, and calls `completion` exactly once, on any thread. It does not retry.
    func perform(_ request: StoreRequest, completion: @escaping @Sendable (StoreOutcome) -> Void)
    /// Makes the requests in flight and all later ones fail, and releases connections and threads.
    /// It may block for a few seconds.
    func close()
}

/// A request to a remote store.
package enum StoreRequest: Sendable {
    /// Writes an object atomically. Its content is the concatenation of the parts.
    case put(String, [ObjectPart])
    /// Reads an object, or exactly the given range of it, of at most `maxReadBytes`.
    case get(String, Range<Int>?)
    /// Writes exactly the given range of an object to a file, starting at position `at`.
    case download(String, Range<Int>, into: any StorageFile, at: Int)
    /// Lists all objects whose keys begin with a prefix, sorted by key.
    case list(String)
    /// Lists the distinct prefixes that extend a prefix up to and including the next `/`, sorted.
    case listFolders(String)
    /// Deletes objects, in any order. A missing object is not an error.
    case delete([String])

    /// The maximum number of bytes that `get` returns.
    package static let maxReadBytes = 64 << 20
}

/// A part of an object's content.
package enum ObjectPart: Sendable {
    case bytes([UInt8])
    /// A range of a file. The write fails if the file no longer contains all of it.
    case file(FileSlice)

    /// The length in bytes.
    package var count: Int {
        switch self {
        case .bytes(let bytes): bytes.count
        case .file(let slice): slice.count
        }
    }
}

/// An entry of a listing.
package struct ListedObject: Sendable, Equatable {
    package let key: String
    /// The object's size in bytes.
    package let size: Int
    /// Whether the object is in a storage class that cannot be read directly, such as `GLACIER`.
    package let isArchived: Bool

    package init(key: String, size: Int, isArchived: Bool = false) {
        self.key = key
        self.size = size
        self.isArchived = isArchived
    }
}

/// The response to a successful request.
package enum StoreResponse: Sendable {
    /// The response to `put`, `download` and `delete`.
    case done
    case bytes([UInt8])
    case objects([ListedObject])
    case folders([String])
}

/// The result of a request.
package typealias StoreOutcome = Result<StoreResponse, StoreError>

/// A failed request, or an object that cannot be used.
package struct StoreError: Error, Equatable, CustomStringConvertible {
    package enum Kind: Sendable {
        /// The store is unreachable, overloaded or too slow. A retry may succeed.
        case unavailable
        /// The object does not exist.
        case notFound
        /// The object is malformed, too large, or shorter than the requested range.
        case corrupt
        /// A retry fails until an operator acts: invalid credentials, a missing bucket or
        /// permission.
        case rejected
        /// A local file could not be read or written.
        case localFile
    }

    package let kind: Kind
    /// The object, the cause and, if there is one, the remedy.
    package let description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }
}

extension StoreError {
    /// A file ends before the part of it that is being uploaded.
    package static let truncatedUpload = StoreError(
        .localFile, "a file was truncated while it was being uploaded")

    /// Returns the error for a local file that is being uploaded or downloaded to.
    package static func local(_ error: FileError) -> StoreError {
        StoreError(.localFile, error.description)
    }

    /// Returns the error for an object that does not exist.
    package static func missing(_ object: String) -> StoreError {
        StoreError(.notFound, "the object \(object) does not exist")
    }

    /// Returns the error for an object that was written, but that a listing does not show.
    package static func vanished(_ object: String, remedy: String = "") -> StoreError {
        StoreError(
            .notFound,
            "the remote store no longer has \(object); check that it is mounted, and that this "
                + "node sees all of it\(remedy)")
    }

    /// Returns the error for an object that ends before a requested range does.
    package static func tooShort(_ object: String, for range: Range<Int>) -> StoreError {
        StoreError(.corrupt, "the object \(object) ends before byte \(range.upperBound)")
    }

    /// Returns the error for a read into memory that exceeds `StoreRequest.maxReadBytes`.
    package static func tooLarge(_ object: String) -> StoreError {
        StoreError(
            .corrupt,
            "cannot read more than \(StoreRequest.maxReadBytes) bytes of the object \(object)")
    }
}
