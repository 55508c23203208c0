import Foundation
import KafkaConfig
import LogStorage
import PosixFiles
import RemoteLog
import StoreBackends

/// A temporary directory that is removed on deinit.
final class Scratch: Sendable {
    let path = NSTemporaryDirectory() + "martlet-" + UUID().uuidString

    init() throws { try PosixFileSystem().createDirectory(path) }

    deinit { try? PosixFileSystem().removeTree(path) }

    /// Returns a new file with the given content.
    func file(_ content: [UInt8] = []) throws -> any StorageFile {
        let file = try PosixFileSystem().open("\(path)/\(UUID().uuidString)", .create)
        try file.write(content.span.bytes, at: 0)
        return file
    }
}

/// Returns the config of a single node with additional keys.
func config(_ values: [String: String]) throws -> BrokerConfig {
    try BrokerConfig(file: nil, overrides: values.map { .init(key: $0.key, value: $0.value) })
}

/// Returns a store at an endpoint of the test, with fixed credentials.
func bucketStore(
    _ endpoint: String, location: String = "s3://bucket/base", _ more: [String: String] = [:],
    javaOptions: String = ""
) throws -> any RemoteStore {
    let values = [
        "martlet.remote.s3.endpoint": endpoint, "martlet.remote.s3.access.key.id": "martlet",
        "martlet.remote.s3.secret.access.key": "martlet-secret",
        "martlet.remote.s3.timeout.ms": "120000",
    ]
    return try StoreOptions(
        location: location, key: "martlet.remote.storage", config(values.merging(more) { $1 }),
        workingDirectory: "/",
        environment: ["AWS_EC2_METADATA_DISABLED": "true", "KAFKA_OPTS": javaOptions]
    ).open { _ in }
}

/// Returns `count` bytes that differ between positions and seeds.
func pattern(_ count: Int, seed: Int = 0) -> [UInt8] {
    let period = (0..<min(count, 1009)).map { UInt8(truncatingIfNeeded: $0 * 7 + $0 / 256 + seed) }
    var bytes: [UInt8] = []
    while bytes.count < count { bytes += period }
    bytes.removeLast(bytes.count - count)
    return bytes
}

/// The comparable form of a `StoreOutcome`.
enum Observed: Equatable {
    case done
    case bytes([UInt8])
    case objects([ListedObject])
    case folders([String])
    case failed(StoreError.Kind)

    init(_ outcome: StoreOutcome) {
        switch outcome {
        case .success(.done): self = .done
        case .success(.bytes(let bytes)): self = .bytes(bytes)
        case .success(.objects(let objects)): self = .objects(objects)
        case .success(.folders(let folders)): self = .folders(folders)
        case .failure(let error): self = .failed(error.kind)
        }
    }
}

extension RemoteStore {
    func outcome(_ request: StoreRequest) async -> StoreOutcome {
        await withCheckedContinuation { continuation in
            perform(request) { continuation.resume(returning: $0) }
        }
    }

    func observe(_ request: StoreRequest) async -> Observed { Observed(await outcome(request)) }

    func error(_ request: StoreRequest) async -> StoreError? {
        if case .failure(let error) = await outcome(request) { error } else { nil }
    }
}
