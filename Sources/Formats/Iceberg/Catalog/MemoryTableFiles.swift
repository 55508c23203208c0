import KafkaText

/// Files in memory, for tests and simulations.
package final class MemoryTableFiles: TableFiles {
    /// The finished files by location.
    package var contents: [String: [UInt8]] = [:]

    package init() {}

    package func read(_ location: String) throws(TableFileError) -> [UInt8] {
        guard let bytes = contents[location] else {
            throw TableFileError(.missing, "\(location) does not exist")
        }
        return bytes
    }

    package func read(_ location: String, range: Range<Int>) throws(TableFileError) -> [UInt8] {
        let bytes = try read(location)
        guard range.lowerBound >= 0, range.upperBound <= bytes.count else {
            throw TableFileError(.failed, "\(location) does not contain the bytes \(range)")
        }
        return Array(bytes[range])
    }

    package func create(_ location: String) -> any TableFileWriter { Writer(self, location) }

    package func list(prefix: String) -> [ListedFile] {
        contents.filter { $0.key.hasBytePrefix(prefix) }.sorted { $0.key < $1.key }
            .map { ListedFile(location: $0.key, size: $0.value.count) }
    }

    package func delete(_ location: String) { contents[location] = nil }

    private final class Writer: TableFileWriter {
        private let files: MemoryTableFiles
        private let location: String
        private var bytes: [UInt8]? = []

        init(_ files: MemoryTableFiles, _ location: String) {
            self.files = files
            self.location = location
        }

        func append(_ more: [UInt8]) { bytes? += more }

        func finish() throws(TableFileError) {
            guard let bytes, files.contents[location] == nil else {
                throw TableFileError(.failed, "\(location) already exists or was abandoned")
            }
            files.contents[location] = bytes
        }

        func abandon() { bytes = nil }
    }
}
