import Iceberg

/// A warehouse in memory, whose operations a test can observe or fail.
package final class FaultyTableFiles: TableFiles {
    /// The operations that `before` sees.
    package enum Operation: Sendable { case read, create, finish, list, delete }

    private final class Writer: TableFileWriter {
        let files: FaultyTableFiles
        let location: String
        var bytes: [UInt8]? = []

        init(_ files: FaultyTableFiles, _ location: String) {
            self.files = files
            self.location = location
        }

        func append(_ more: [UInt8]) { bytes?.append(contentsOf: more) }

        func finish() throws(TableFileError) {
            try files.before(.finish, location)
            precondition(bytes != nil && files.contents[location] == nil, "\(location) is reused")
            files.contents[location] = bytes
            abandon()
        }

        func abandon() {
            if bytes != nil { files.openWriters -= 1 }
            bytes = nil
        }
    }

    /// The finished files, by location.
    package var contents: [String: [UInt8]] = [:]
    /// Runs before each operation, and fails it by throwing.
    package var before: (Operation, _ location: String) throws(TableFileError) -> Void = { _, _ in }
    /// The number of files that are neither finished nor abandoned.
    package private(set) var openWriters = 0

    /// Creates an empty warehouse.
    package init() {}

    package func read(_ location: String) throws(TableFileError) -> [UInt8] {
        try before(.read, location)
        guard let bytes = contents[location] else {
            throw TableFileError(.missing, "\(location) does not exist.")
        }
        return bytes
    }

    package func read(_ location: String, range: Range<Int>) throws(TableFileError) -> [UInt8] {
        let bytes = try read(location)
        guard range.upperBound <= bytes.count else {
            throw TableFileError(.failed, "\(location) is shorter than \(range.upperBound) bytes.")
        }
        return Array(bytes[range])
    }

    package func create(_ location: String) throws(TableFileError) -> any TableFileWriter {
        try before(.create, location)
        openWriters += 1
        return Writer(self, location)
    }

    package func list(prefix: String) throws(TableFileError) -> [ListedFile] {
        try before(.list, prefix)
        return contents.filter { $0.key.hasPrefix(prefix) }.sorted { $0.key < $1.key }
            .map { ListedFile(location: $0.key, size: $0.value.count) }
    }

    package func delete(_ location: String) throws(TableFileError) {
        try before(.delete, location)
        contents[location] = nil
    }
}
