import Foundation
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import StoreBackends

/// The URL of an S3-compatible server with the bucket `lake`, which the user `martlet` may write
/// with the secret `martlet-secret`.
private let realEndpoint = ProcessInfo.processInfo.environment["MARTLET_TEST_S3_ENDPOINT"]

/// Compares each store with `MemoryStore`, on which the simulator's results rest.
@Suite struct StoreContractTests {
    private static let long = String(repeating: "t", count: 249) + "-AAAAAAAAAAAAAAAAAAAAAA"

    @Test(arguments: ["", "deep/er/", "raw-"])
    func directoryMatchesMemoryStore(prefix: String) async throws {
        let root = try Scratch()
        let store = try StoreOptions(.directory(root.path), prefix: prefix).open { _ in }
        try await compare(
            store, folders: ["a", "a-b", ".a", Self.long, Self.long + "x"], steps: 150)
        #expect(try FileManager.default.subpathsOfDirectory(atPath: root.path) == [".martlet-tmp"])
    }

    @Test(.enabled(if: realEndpoint != nil), arguments: ["crc32c", "md5", "none"])
    func realBucketMatchesMemoryStore(checksum: String) async throws {
        try await compare(
            try realStore(checksum), folders: ["a", "a-b", "a.b", "x y&z+"], steps: 150)
    }

    @Test(.enabled(if: realEndpoint != nil))
    func realBucketListsAndDeletesSeveralPages() async throws {
        let store = try realStore("crc32c")
        // In byte order, `n-b/` precedes `n/`. In the order of directories it follows.
        let keys = (0..<520).flatMap { ["\($0)/k", "\($0)-b/k"] }.sorted()
        for batch in stride(from: 0, to: keys.count, by: 8) {
            await withTaskGroup(of: Void.self) { group in
                for key in keys[batch...].prefix(8) {
                    group.addTask { #expect(await store.error(.put(key, [.bytes([1])])) == nil) }
                }
            }
        }
        let objects = keys.map { ListedObject(key: $0, size: 1) }
        #expect(await store.observe(.list("")) == .objects(objects))
        #expect(await store.observe(.listFolders("")) == .folders(keys.map { "\($0.dropLast())" }))
        #expect(await store.error(.delete(keys)) == nil)
        #expect(await store.observe(.list("")) == .objects([]))
    }

    private func realStore(_ checksum: String) throws -> any RemoteStore {
        var values = ["martlet.remote.s3.checksum": checksum]
        values["martlet.remote.s3.ca.location"] =
            ProcessInfo.processInfo.environment["MARTLET_TEST_S3_CA"]
        return try bucketStore(
            try #require(realEndpoint), location: "s3://lake/\(UUID().uuidString)", values)
    }

    /// Sends random requests to both stores, and finally deletes all objects.
    private func compare(_ store: any RemoteStore, folders: [String], steps: Int) async throws {
        let model = MemoryStore()
        let scratch = try Scratch()
        let source = try scratch.file(pattern(2_500_000))
        let keys = folders.flatMap { ["\($0)/0/x.log", "\($0)/0/y", "\($0)/0-z", "\($0)/1/x.log"] }
        var random = SplitMix64(seed: 7)
        func number(below limit: Int) -> Int { .random(in: 0..<limit, using: &random) }
        for step in 0..<steps {
            let key = keys[number(below: keys.count)]
            let start = number(below: 600)
            let range = start..<start + 1 + number(below: 600)
            let prefix = String(key.prefix(number(below: key.count + 1)))
            let slice = FileSlice(
                file: source, position: start, count: step % 40 == 0 ? 2_400_000 : range.count)
            let target = try scratch.file()
            let requests: [StoreRequest] = [
                .put(key, [.bytes(pattern(start, seed: step)), .bytes([]), .file(slice)]),
                .put(key, [.bytes(pattern(start % 2 * start, seed: step))]), .get(key, nil),
                .get(key, range), .download(key, range, into: target, at: 3), .list(prefix),
                .listFolders(prefix),
                .delete(Array(keys.shuffled(using: &random).prefix(step % 3))),
            ]
            let request = requests[step % 40 == 0 ? 0 : number(below: requests.count)]
            let outcome = await store.outcome(request)
            let downloaded = try target.readBytes(at: 0, count: 2000)
            try target.truncate(to: 0)
            let expected = Observed(model.perform(request))
            let isSame = Self.matches(
                Observed(outcome), expected, hasEmptyFolders: store is S3Store)
            try #require(isSame, "step \(step), \(request): \("\(outcome)".prefix(500))")
            #expect(try downloaded == target.readBytes(at: 0, count: 2000))
        }
        for (key, content) in model.objects {
            let isSame = await store.observe(.get(key, nil)) == .bytes(content)
            #expect(isSame, "\(key)")
        }
        #expect(await store.error(.delete(keys)) == nil)
        #expect(await store.observe(.list("")) == .objects([]))
    }

    /// SeaweedFS lists a folder for some time after its last object was deleted.
    private static func matches(_ found: Observed, _ expected: Observed, hasEmptyFolders: Bool)
        -> Bool
    {
        guard hasEmptyFolders, case .folders(let all) = found, case .folders(let full) = expected
        else { return found == expected }
        return all.filter(full.contains) == full
    }
}
