import KafkaRecords
import KafkaWire
import LogStorage

/// The batches in the segment files of one replica, read without the code under test.
struct ReplicaFiles {
    /// A batch whose length is valid.
    struct Batch {
        let path: String
        /// The bytes, whose indices are their positions in the file.
        let bytes: ArraySlice<UInt8>

        var offset: Int64 { bytes.prefix(8).reduce(0) { $0 << 8 | Int64($1) } }
        /// The contents; `nil` if the batch fails its checksum.
        var decoded: DecodedBatch? { try? DecodedBatch.all(in: Array(bytes)).first }
    }

    private let disk: MemoryFileSystem
    private(set) var batches: [Batch] = []
    /// A file with bytes that belong to no batch.
    private(set) var malformed: String?

    /// Reads the files of `directory` whose names end in one of `suffixes`.
    init(_ directory: String, on node: SimulatedNode, suffixes: [String] = [".log"]) {
        disk = node.disk
        do throws(FileError) {
            for path in try disk.files(in: "/data/\(directory)")
            where suffixes.contains(where: { path.hasSuffix($0) }) {
                let bytes = try disk.contents(of: path)
                let ranges = DecodedBatch.ranges(in: bytes)
                if ranges.last?.upperBound ?? 0 != bytes.count { malformed = path }
                batches += ranges.map { Batch(path: path, bytes: bytes[$0]) }
            }
        } catch {
            preconditionFailure("cannot read a file on a working disk: \(error)")
        }
    }

    /// Reads a node's metadata log and snapshots.
    init(metadataOf node: SimulatedNode) {
        self.init("__cluster_metadata-0", on: node, suffixes: [".log", ".checkpoint"])
    }

    /// Flips a bit in a batch's last record. A second call with a new reading restores it.
    func flip(_ batch: Batch) {
        let position = batch.bytes.endIndex - 2
        write([batch.bytes[position] ^ 1], at: position, of: batch.path)
    }

    /// Overwrites a batch with zeros.
    func zero(_ batch: Batch) {
        write(batch.bytes.map { _ in 0 }, at: batch.bytes.startIndex, of: batch.path)
    }

    private func write(_ bytes: [UInt8], at position: Int, of path: String) {
        do throws(FileError) { try disk.overwrite(path, at: position, with: bytes) } catch {
            preconditionFailure("cannot change a file on a working disk: \(error)")
        }
        disk.dropCaches()
    }
}
