import KafkaRecords
import KafkaText
public import MartletConnect
import MartletObjectStore

/// Reads files from a bucket into Kafka. Uses the class name and configuration keys of Confluent's
/// connector.
public struct S3Source: SourceConnector {
    public static let className = "io.confluent.connect.s3.source.S3SourceConnector"

    private let settings: S3SourceSettings
    private let task: TaskContext
    private let bucket: Bucket
    private let format: SourceFormat

    public static func check(
        _ settings: S3SourceSettings
    ) -> [(key: String, error: String)] {
        var errors = settings.bucketErrors
        do throws(SettingError) {
            let format = try SourceFormat(settings)
            _ = try SourceFiles(settings, fileExtension: format.fileExtension)
        } catch { errors.append(error) }
        return errors.map { ($0.key, $0.description) }
    }

    /// Divides the files among the tasks. Files of one partition go to the same task.
    public static func tasks(
        _ settings: S3SourceSettings, atMost count: Int
    ) -> [[String: String]] { S3SourceSettings.shares(count) }

    public static func check(offset: ConnectMap?, of partition: ConnectMap) -> String? {
        guard partition["folder"]?.string != nil || partition["file"]?.string != nil else {
            return "The partition must contain the key 'folder' or 'file'"
        }
        if let offset, FilePosition(offset) == nil {
            return "The offset must contain the keys 'lastFileRead', 'fileOffset' and 'eof'"
        }
        return nil
    }

    public init(_ settings: S3SourceSettings, _ task: TaskContext) async throws {
        self.settings = settings
        self.task = task
        format = try SourceFormat(settings)
        bucket = try await Bucket(settings, task)
    }

    public func stop() async { await bucket.close() }

    public func batches(after offsets: SourceOffsets) throws -> S3Records {
        S3Records(
            settings: settings, format: format, client: bucket.client, task: task,
            offsets: offsets, files: try SourceFiles(settings, fileExtension: format.fileExtension))
    }
}

/// The records of all existing and future files.
public struct S3Records: AsyncSequence {
    let settings: S3SourceSettings
    let format: SourceFormat
    let client: S3Client
    let task: TaskContext
    let offsets: SourceOffsets
    let files: SourceFiles

    public func makeAsyncIterator() -> Iterator { Iterator(source: self) }

    public struct Iterator: AsyncIteratorProtocol {
        let source: S3Records
        private var open: OpenFile?
        /// The listed files that remain to be read, in order.
        private var waiting: ArraySlice<SourceFile> = []
        /// The continuation token of the bucket listing; nil at its end.
        private var nextPage: String?
        private var hasListed = false
        /// The current read position in each source partition, by its string ID
        /// (`SourceFile.lane`).
        private var positions = UTF8Dictionary<FilePosition>()

        /// The source partitions with a file that this listing was not allowed to read. Their later
        /// files wait for the next listing, which keeps the order.
        private var deniedLanes = UTF8Set()
        /// The name of those files in the task's status.
        private static let deniedFiles = "the files that it may not read"

        init(source: S3Records) { self.source = source }

        public mutating func next() async throws -> [SourceRecord]? {
            do { return try await nextBatch() } catch let error as ObjectStoreError {
                throw source.task.access.resolve(error.taskError)
            }
        }

        private mutating func nextBatch() async throws -> [SourceRecord] {
            while true {
                try Task.checkCancellation()
                if open != nil {
                    if let records = try await read() { return records }
                } else if let file = waiting.popFirst() {
                    begin(file)
                } else {
                    try await list()
                }
            }
        }

        private mutating func list() async throws {
            if hasListed, nextPage == nil {
                if deniedLanes.isEmpty { source.task.reportRecovery(of: Self.deniedFiles) }
                deniedLanes = UTF8Set()
                try await Task.sleep(for: .milliseconds(source.settings.pollInterval))
            }
            let page = try await source.client.list(source.files.prefix, after: nextPage)
            source.task.access.confirm()
            nextPage = page.next
            hasListed = true
            waiting = try source.files.files(page.objects)[...]
        }

        /// Opens a file unless it has been read completely.
        private mutating func begin(_ file: SourceFile) {
            guard !deniedLanes.contains(file.lane) else { return }
            let known =
                positions[file.lane]
                ?? source.offsets[file.sourcePartition].flatMap { FilePosition($0) }
            let key = file.object.key
            guard let count = known.map({ $0.done(of: key) }) ?? 0 else { return }
            open = OpenFile(file, source.format.content(of: file.object), after: count)
        }

        /// Returns the next records of the open file, or nil at its end.
        private mutating func read() async throws -> [SourceRecord]? {
            guard var file = open else { return nil }
            let lane = file.file.lane
            do {
                let next = try await file.next(
                    atMost: source.settings.batchSize, source.client)
                guard let next else {
                    pass(file)
                    return nil
                }
                positions[lane] = next.position
                open = next.position.isComplete ? nil : file
                return next.records
            } catch let error as ObjectStoreError where error.kind == .rejected && error.isForbidden
            {
                if deniedLanes.isEmpty {
                    source.task.reportError(error.description, of: Self.deniedFiles)
                }
                deniedLanes.insert(lane)
                open = nil
                return nil
            } catch let error where error is DataError || error is CompressionError {
                let reason = "cannot read the object \(file.file.object.key): \(error)"
                guard source.settings.onError.lowercased() != "fail" else {
                    throw RunFailure(
                        "\(reason); set behavior.on.error=ignore to skip such files")
                }
                source.task.log.warning("task \(source.task.id) skipped a file: \(reason)")
                pass(file)
                return nil
            }
        }

        /// Closes a file and marks it as completely read.
        private mutating func pass(_ file: OpenFile) {
            open = nil
            positions[file.file.lane] = FilePosition(
                file: file.file.object.key, count: 0, isComplete: true)
        }
    }
}
