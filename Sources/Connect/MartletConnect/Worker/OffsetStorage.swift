import ConnectCore
import ConnectWorkerCore
import Foundation
import MartletClient
import Synchronization

/// A store for source offsets.
protocol OffsetStorage: Sendable {
    /// Returns a live view of a connector's offsets. It includes all offsets that any worker stored
    /// before this call.
    func offsets(of connector: String) async throws -> SourceOffsets
    /// Returns all source partitions that have an offset.
    func all(of connector: String) async throws -> [(partition: ConnectMap, offset: ConnectMap)]
    /// Stores offsets, which are durable once the call returns. A nil offset deletes the entry.
    func store(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) async throws
}

/// An offset store that can be written in the same transaction as records.
protocol TransactionalOffsets: OffsetStorage {
    /// Returns the records to produce in order to store these offsets.
    func records(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) -> [ProducerRecord]
    /// Called after a transaction with these offsets has committed.
    func committed(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) async
}

/// Stores offsets in a file that is compatible with Kafka's standalone worker.
final class FileOffsetStorage: EncodedOffsets {
    private let path: String
    private let stored: Mutex<StoredOffsets>

    /// Reads the file. A missing file has no offsets.
    ///
    /// - Throws: `RunFailure` if the file cannot be read or is not an offsets file.
    init(_ path: String) throws(RunFailure) {
        self.path = path
        guard FileManager.default.fileExists(atPath: path) else {
            stored = Mutex(StoredOffsets([]))
            return
        }
        let bytes: Data
        do { bytes = try Data(contentsOf: URL(fileURLWithPath: path)) } catch {
            throw RunFailure(
                "cannot read offset.storage.file.filename=\(path): \(error.localizedDescription)"
            )
        }
        do throws(OffsetsFileError) {
            stored = Mutex(StoredOffsets(try OffsetsFile.read([UInt8](bytes))))
        } catch {
            throw RunFailure(
                "offset.storage.file.filename=\(path) is not a valid offsets file: \(error). "
                    + "Specify another file, or move this one away to start without offsets"
            )
        }
    }

    func offsets(of connector: String) -> SourceOffsets {
        SourceOffsets { [self] partition in stored.withLock { $0[connector, partition] } }
    }

    func all(of connector: String) -> [(partition: ConnectMap, offset: ConnectMap)] {
        stored.withLock { $0.all(of: connector) }
    }

    func store(
        _ connector: String, _ offsets: [(partition: ConnectMap, offset: ConnectMap?)]
    ) throws {
        try change { for (partition, offset) in offsets { $0[connector, partition] = offset } }
    }

    func current() -> StoredOffsets { stored.withLock { $0 } }

    func store(_ entries: [OffsetsFile.Entry]) throws {
        try change { for entry in entries { $0.read(entry) } }
    }

    private func change(_ body: (inout StoredOffsets) -> Void) throws {
        try stored.withLock { stored in
            var changed = stored
            body(&changed)
            try replace(with: OffsetsFile.write(changed.entries))
            stored = changed
        }
    }

    /// Replaces the file atomically.
    private func replace(with bytes: [UInt8]) throws(RunFailure) {
        let fresh = path + ".new"
        do {
            try Data(bytes).write(to: URL(fileURLWithPath: fresh))
            let file = try FileHandle(forWritingTo: URL(fileURLWithPath: fresh))
            try file.synchronize()
            try file.close()
        } catch { throw RunFailure("cannot write \(fresh): \(error.localizedDescription)") }
        guard rename(fresh, path) == 0 else {
            throw RunFailure("cannot replace \(path): \(String(cString: strerror(errno)))")
        }
    }
}
