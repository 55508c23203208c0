import Foundation
import Iceberg
import KafkaConfig
import LogStorage
import PosixFiles
import RemoteLog
import StoreBackends
import Synchronization

/// The files of tables in buckets of Amazon S3 or a compatible service.
struct BucketFiles: TableFiles, Sendable {
    /// The size in bytes above which a file is collected in a temporary file until its upload.
    static let maxBufferedBytes = 1 << 20

    let stores: BucketStores
    /// Returns the current settings for a location, or throws if the location is not allowed.
    let settings: @Sendable (_ location: String) throws(TableFileError) -> S3Settings

    func read(_ location: String) throws(TableFileError) -> [UInt8] {
        let outcome = try outcome(location) { .get($0, nil) }
        // Only a listing reveals the size of an object that is too large for one request.
        if case .failure(let error) = outcome, error.kind == .corrupt,
            let file = try list(prefix: location).first(where: { $0.location == location })
        {
            return try read(location, range: 0..<file.size)
        }
        guard case .bytes(let bytes) = try Self.response(outcome) else { return [] }
        return bytes
    }

    func read(_ location: String, range: Range<Int>) throws(TableFileError) -> [UInt8] {
        var bytes: [UInt8] = []
        let step = StoreRequest.maxReadBytes
        for start in stride(from: range.lowerBound, to: range.upperBound, by: step) {
            let part = start..<min(start + step, range.upperBound)
            guard case .bytes(let read) = try perform(location, { .get($0, part) }) else {
                continue
            }
            if bytes.isEmpty { bytes = read } else { bytes += read }
        }
        return bytes
    }

    func list(prefix: String) throws(TableFileError) -> [ListedFile] {
        guard case .objects(let objects) = try perform(prefix, { .list($0) }) else { return [] }
        let length = FileLocation(prefix)?.key.utf8.count ?? 0
        return objects.map {
            let rest = String(decoding: $0.key.utf8.dropFirst(length), as: UTF8.self)
            return ListedFile(location: prefix + rest, size: $0.size)
        }
    }

    func delete(_ location: String) throws(TableFileError) {
        _ = try perform(location) { .delete([$0]) }
    }

    func create(_ location: String) throws(TableFileError) -> any TableFileWriter {
        _ = try settings(location)
        return Writer(self, location)
    }

    private func perform(_ location: String, _ request: (_ key: String) -> StoreRequest)
        throws(TableFileError) -> StoreResponse
    {
        try Self.response(try outcome(location, request))
    }

    private func outcome(_ location: String, _ request: (_ key: String) -> StoreRequest)
        throws(TableFileError) -> StoreOutcome
    {
        let settings = try settings(location)
        guard let parsed = FileLocation(location), let bucket = parsed.bucket else {
            throw TableFileError(.failed, "\(location) is not a valid location in a bucket")
        }
        let result = Outcome()
        try stores.store(bucket, settings).perform(request(parsed.key)) { outcome in
            result.value.withLock { $0 = outcome }
            result.arrival.signal()
        }
        result.arrival.wait()
        return result.value.withLock { $0 }
    }

    private static func response(_ outcome: StoreOutcome) throws(TableFileError) -> StoreResponse {
        try outcome.mapError {
            TableFileError(
                $0.kind == .notFound ? .missing : .failed, S3Settings.translated($0.description))
        }.get()
    }

    private final class Outcome: Sendable {
        let value = Mutex(StoreOutcome.success(.done))
        let arrival = DispatchSemaphore(value: 0)
    }

    /// Uploads a file with one request, so that a writer that is killed leaves no parts behind.
    private final class Writer: TableFileWriter {
        private let files: BucketFiles
        private let location: String
        private var buffer: [UInt8] = []
        private var spooled: FileSlice?
        private var isOpen = true

        init(_ files: BucketFiles, _ location: String) {
            self.files = files
            self.location = location
        }

        func append(_ bytes: [UInt8]) throws(TableFileError) {
            buffer += bytes
            guard buffer.count > BucketFiles.maxBufferedBytes else { return }
            let full = exchange(&buffer, with: [])
            do {
                let file = try spooled?.file ?? Self.spoolFile()
                let size = spooled?.count ?? 0
                try file.write(full.span.bytes, at: size)
                spooled = FileSlice(file: file, position: 0, count: size + full.count)
            } catch {
                abandon()
                throw TableFileError(
                    .failed,
                    "cannot buffer \(location): \(error); set TMPDIR to a directory with space")
            }
        }

        /// Returns a file without a name, which disappears with the process.
        private static func spoolFile() throws -> any StorageFile {
            let directory = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp"
            let parent = "\(directory)/martlet-table-\(randomName())"
            // Other users must not be able to open it in the meantime.
            try FileManager.default.createDirectory(
                atPath: parent, withIntermediateDirectories: false,
                attributes: [.posixPermissions: 0o700])
            let file = Result { try PosixFileSystem().open(parent + "/file", .create) }
            try PosixFileSystem().removeTree(parent)
            return try file.get()
        }

        func finish() throws(TableFileError) {
            guard isOpen else { throw TableFileError(.failed, "\(location) is closed") }
            defer { abandon() }
            let parts = (spooled.map { [ObjectPart.file($0)] } ?? []) + [.bytes(buffer)]
            _ = try files.perform(location) { .put($0, parts) }
        }

        func abandon() {
            isOpen = false
            buffer = []
            spooled = nil
        }
    }
}

/// Keeps a store, with its connections, for each bucket and set of credentials in use.
final class BucketStores: Sendable {
    /// The time after which an unused store is closed. It exceeds the duration of any request.
    private static let idleTime = Duration.seconds(3600)

    private struct Key: Hashable {
        let bucket: String
        let settings: S3Settings
    }

    private let stores = Mutex<[Key: (store: any RemoteStore, used: ContinuousClock.Instant)]>([:])
    private let warn: @Sendable (String) -> Void

    init(warn: @escaping @Sendable (String) -> Void) { self.warn = warn }

    deinit { stores.withLock { for entry in $0.values { entry.store.close() } } }

    func store(_ bucket: String, _ settings: S3Settings) throws(TableFileError) -> any RemoteStore {
        let key = Key(bucket: bucket, settings: settings)
        do {
            return try stores.withLock { stores in
                if stores[key] == nil {
                    for (old, entry) in stores where entry.used < .now - Self.idleTime {
                        stores.removeValue(forKey: old)?.store.close()
                    }
                }
                let store =
                    try stores[key]?.store
                    ?? RetryingStore(
                        try settings.options(for: "s3://" + bucket).open(warn: warn), maxAttempts: 4
                    )
                stores[key] = (store, .now)
                return store
            }
        } catch { throw TableFileError(.failed, S3Settings.translated("\(error)")) }
    }
}
