import ConnectCore
import ConnectWorkerCore

/// An offset store that the JVM uses too. Java connectors encode their offsets themselves.
protocol EncodedOffsets: OffsetStorage {
    /// Returns all offsets that any worker stored before this call.
    func current() async throws -> StoredOffsets
    /// Stores entries, which are durable once the call returns. A nil value deletes its key.
    func store(_ entries: [OffsetsFile.Entry]) async throws
}

extension EncodedOffsets {
    /// Handles a request of WorkerOffsets.java. Keys and values are JSON in strings.
    func respond(_ request: HostMessage) async throws -> ConnectValue {
        func bytes(_ text: ConnectValue?) -> [UInt8]? { text?.string.map { Array($0.utf8) } }
        func text(_ bytes: [UInt8]?) -> ConnectValue {
            bytes.map { .string(String(decoding: $0, as: UTF8.self)) } ?? .null
        }
        switch request.op {
        case "getOffsets":
            let stored = try await current()
            let keys = request["keys"].array ?? []
            return .array(keys.map { text(bytes($0).flatMap(stored.value)) })
        case "listOffsets":
            let entries = try await current().entries(of: request["connector"].string ?? "")
            return .array(entries.map { .array([text($0.key), text($0.value)]) })
        case "storeOffsets":
            try await store(
                (request["entries"].array ?? []).map {
                    OffsetsFile.Entry(key: bytes($0.array?.first), value: bytes($0.array?.last))
                })
            return .null
        default: throw RunFailure("the JVM sent the unknown request '\(request.op)'")
        }
    }
}
