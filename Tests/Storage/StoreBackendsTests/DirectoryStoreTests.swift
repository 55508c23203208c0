import LogStorage
import RemoteLog
import Testing

@testable import StoreBackends

@Suite struct DirectoryStoreTests {
    private let files = MemoryFileSystem()
    private let content = pattern(1000)

    init() throws {
        try files.createDirectory("/store")
        try files.syncDirectory("/")
    }

    private func objects(
        in files: MemoryFileSystem, writer: String = "node-1", now: Int64 = 0
    ) -> ObjectFiles {
        ObjectFiles(root: "/store", prefix: "", writer: writer, fileSystem: files) { now }
    }

    @Test func aPowerFailureLeavesAnObjectWholeOrAbsent() throws {
        for changes in 0... {
            let disk = files.afterKill()
            disk.fail(.init(after: changes, isPermanent: true, partialBytes: 10))
            let written = Observed(objects(in: disk).perform(.put("a/0/x", [.bytes(content)])))
            for seed in [nil, 1, 2, 3, 4] as [UInt64?] {
                let after = objects(in: disk.afterPowerCut(seed: seed))
                let found = Observed(after.perform(.get("a/0/x", nil)))
                #expect(
                    found == .bytes(content) || (found == .failed(.notFound) && written != .done))
                let listed =
                    found == .bytes(content) ? [ListedObject(key: "a/0/x", size: 1000)] : []
                #expect(Observed(after.perform(.list(""))) == .objects(listed))
            }
            if written == .done { return }
        }
    }

    @Test func aDeletionSurvivesAPowerFailure() throws {
        let store = objects(in: files)
        for key in ["a/0/x", "a/1/x", "a/1/y"] { _ = try store.perform(.put(key, [])).get() }
        _ = try store.perform(.delete(["a/0/x", "a/1/x", "missing/x", "a"])).get()
        let disk = files.afterPowerCut()
        #expect(try disk.list("/store/a") == ["1"] && disk.list("/store/a/1") == ["y"])
    }

    @Test func removesTheTemporaryFilesOfDeadWriters() throws {
        try files.createDirectory("/store/.martlet-tmp")
        for name in ["node-1.00.1", "node-10.00.1"] {
            _ = try files.open("/store/.martlet-tmp/\(name)", .create)
        }
        func remaining(at time: Int64) throws -> [String] {
            _ = try objects(in: files, now: time).perform(.put("x", [])).get()
            return try files.list("/store/.martlet-tmp")
        }
        #expect(try remaining(at: ObjectFiles.temporaryLifetimeMs) == ["node-10.00.1"])
        #expect(try remaining(at: ObjectFiles.temporaryLifetimeMs + 1) == [])
    }

    @Test(arguments: [
        "../x", "a/../../x", "/x", "a//x", "a/./x", "", "a/", ".martlet-tmp/x", "a\0",
    ])
    func rejectsKeysThatAreNotPathsBelowTheRoot(key: String) throws {
        let store = objects(in: files)
        for request in [.put(key, []), .get(key, nil), .delete([key])] as [StoreRequest] {
            #expect(Observed(store.perform(request)) == .failed(.rejected))
        }
        #expect(try files.list("/") == ["store"] && files.list("/store") == [])
    }

    @Test func aMissingRootIsNotAnEmptyStore() throws {
        try files.remove("/store")
        let requests: [StoreRequest] = [
            .put("x", []), .get("x", nil), .list(""), .listFolders("a/"), .delete(["x"]),
        ]
        for request in requests {
            #expect(Observed(objects(in: files).perform(request)) == .failed(.rejected))
        }
        #expect(try files.list("/") == [])
    }

    @Test func aFailedWriteLeavesNoFile() throws {
        let store = objects(in: files)
        let source = try files.open("/source", .create)
        let short = StoreRequest.put("x", [.file(FileSlice(file: source, position: 0, count: 1))])
        #expect(Observed(store.perform(short)) == .failed(.localFile))
        files.fail(.init(operation: "write", code: 28))
        #expect(Observed(store.perform(.put("x", [.bytes(content)]))) == .failed(.rejected))
        #expect(try files.list("/store") == [".martlet-tmp"])
        #expect(try files.list("/store/.martlet-tmp") == [])
    }

    @Test func aClosedStoreChangesNothing() async throws {
        let store = DirectoryStore(objects(in: files), location: "/store")
        #expect(await store.observe(.put("x", [])) == .done)
        store.close()
        #expect(await store.observe(.delete(["x"])) == .failed(.unavailable))
        #expect(try files.status("/store/x") != nil)
    }

    @Test func limitsReadsIntoMemory() async throws {
        let root = try Scratch()
        let store = try StoreOptions(.directory(root.path)).open { _ in }
        try root.file().truncate(to: StoreRequest.maxReadBytes + 1)
        guard case .objects(let listed) = await store.observe(.list("")),
            let key = listed.first?.key
        else { throw StoreError(.notFound, "the file is not listed") }
        #expect(await store.error(.get(key, nil))?.kind == .corrupt)
        #expect(await store.error(.get(key, 0..<StoreRequest.maxReadBytes)) == nil)
        withExtendedLifetime(root) {}
    }

    @Test func writesSucceedWhileOthersRemoveTheirEmptyDirectory() async throws {
        let root = try Scratch()
        let store = RetryingStore(try StoreOptions(.directory(root.path)).open { _ in })
        await withTaskGroup(of: Void.self) { group in
            for writer in 0..<4 {
                group.addTask {
                    for _ in 0..<10 {
                        let key = "a/0/\(writer)"
                        #expect(await store.error(.put(key, [.bytes([1])])) == nil)
                        #expect(await store.observe(.get(key, nil)) == .bytes([1]))
                        #expect(await store.error(.delete([key])) == nil)
                    }
                }
            }
        }
        #expect(await store.observe(.list("")) == .objects([]))
        withExtendedLifetime(root) {}
    }
}
