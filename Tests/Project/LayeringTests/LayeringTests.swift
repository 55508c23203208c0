import Foundation
import TestSupport
import Testing

/// Checks which modules each target imports, and which APIs a core must not use.
@Suite struct LayeringTests {
    /// The folders of `Sources`. Each imports only itself and the folders before it.
    private static let layers = [
        "Base", "Wire", "Formats", "Network", "Storage", "Cluster", "Broker", "Client", "Streams",
        "Connect", "Connectors", "Tables", "Gateway", "Simulation", "Tools",
    ]
    /// Modules of the toolchain, which a target need not declare.
    private static let system: Set<String> = [
        "Builtin", "Darwin", "Dispatch", "Foundation", "FoundationNetworking", "Glibc", "Musl",
        "Synchronization", "Testing",
    ]
    /// The modules from outside this package that a core may import. None performs I/O.
    private static let pure: Set<String> = [
        "Builtin", "CMartletCodecs", "CMartletZstd", "Crypto", "CryptoExtras", "DequeModule",
        "HeapModule", "Histogram", "Yams",
    ]

    /// The targets that may call NIOSSL's BoringSSL (ADR 34).
    private static let boringSSLUsers: Set<String> = [
        "Sources/Network/ServerTLS", "Tests/Network/KafkaTLSTests",
    ]

    private let targets: [DeclaredTarget]

    init() throws { targets = try DeclaredTarget.all() }

    @Test func foldersImportOnlyEarlierFolders() throws {
        for edge in folderEdges {
            let from = try #require(Self.layers.firstIndex(of: edge.from))
            let to = try #require(Self.layers.firstIndex(of: edge.to))
            #expect(to < from, "\(edge.from) imports a target of \(edge.to)")
        }
    }

    @Test func architectureDiagramShowsTheImports() throws {
        let edges = folderEdges
        func reaches(_ from: String, _ to: String) -> Bool {
            edges.contains { $0.from == from && ($0.to == to || reaches($0.to, to)) }
        }
        let direct = edges.filter { edge in
            !edges.contains { $0.from == edge.from && reaches($0.to, edge.to) }
        }
        let arrows = try Repository.text("docs/ARCHITECTURE.md").matches(of: /(\w+) --> (\w+)/)
            .map { Edge(from: String($0.output.1), to: String($0.output.2)) }
            .filter { Self.layers.contains($0.from) && Self.layers.contains($0.to) }
        #expect(Set(arrows) == direct)
    }

    @Test func targetsDeclareExactlyWhatTheyImport() {
        let files = Dictionary(grouping: SourceTree.sources + SourceTree.tests, by: \.targetPath)
        #expect(Set(files.keys) == Set(targets.map(\.path)))
        for target in targets {
            let own = files[target.path, default: []]
            var imported = Set(own.flatMap(\.imports)).subtracting(Self.system)
            // NIOSSL's BoringSSL is not a product, so it cannot be declared (ADR 34).
            if Self.boringSSLUsers.contains(target.path) { imported.remove("CNIOBoringSSL") }
            if let module = targets.first(where: {
                target.path == "Tests\($0.path.dropFirst(7))Tests"
            }) {
                imported.subtract(module.dependencies.union([module.name]))
            }
            #expect(imported == target.dependencies, "\(target.path)")
        }
    }

    /// Each further module delays the first record of `make start` (ADR 74).
    @Test func theFirstStageBuildsOnlyTheNode() {
        var reached: Set = ["martlet-core"]
        for _ in targets {
            for target in targets where reached.contains(target.name) {
                reached.formUnion(target.dependencies)
            }
        }
        #expect(reached.isDisjoint(with: ["Hummingbird", "ServiceLifecycle", "X509", "Yams"]))
        let outside = targets.filter {
            reached.contains($0.name)
                && $0.path.contains(
                    /^Sources\/(?:Formats|Client|Streams|Connect|Gateway|Simulation)/)
        }
        #expect(outside.map(\.name) == ["CommandBasics"])
    }

    /// The core only adapts its features: it uses neither the store nor a queue's state (ADR 77).
    @Test func featuresStayOutOfTheBrokerCore() {
        let core = SourceTree.sources.filter { $0.target == "BrokerCore" }
        let lines = core.reduce(0) { $0 + $1.text.utf8.count { $0 == UInt8(ascii: "\n") } }
        #expect(lines <= 32_000, "move a feature into its own target, behind a host protocol")
        expectNone(
            /\b(?:Store(?:Client|Scheduler)|Catalog(?:Writer|Loader)|SharePartition)\b(?!\.Then)/,
            in: core)
        for feature in ["ClusterLinks", "ShareLeaders", "TieredStorage"] {
            #expect(core.contains { $0.imports.contains(feature) }, "\(feature)")
        }
    }

    @Test func testsMirrorSources() {
        let sources = Set(targets.map(\.path))
        for path in sources where path.hasSuffix("Tests") && !path.hasPrefix("Tests/Project/") {
            #expect(sources.contains("Sources" + path.dropFirst(5).dropLast(5)), "\(path)")
        }
    }

    @Test func coresImportOnlyCores() {
        let allowed = Self.pure.union(cores.map(\.target))
        for file in cores {
            let extra = file.imports.subtracting(allowed)
                .subtracting(isStandIn(file) ? ["Synchronization"] : []).sorted()
            #expect(extra == [], "\(file.path)")
        }
    }

    @Test func coresAreSynchronous() {
        let words = /\b(?:async|await|Task|actor|Mutex|NSLock|DispatchQueue|withLock)\b/
        expectNone(words, in: cores.filter { !isStandIn($0) })
    }

    @Test func coresHaveNoClockAndNoRandomnessOfTheirOwn() {
        let clocks = /\b(?:ContinuousClock|SuspendingClock|SystemRandomNumberGenerator)\b/
        expectNone(clocks, in: cores)
        expectNone(/\.random\(in: (?:[^,()]|\([^()]*\))*\)/, in: cores)
        expectNone(/\.(?:randomElement|shuffled|shuffle)\(\)/, in: cores)
    }

    /// The in-memory file system stands in for a shell, and tests may use it from any thread.
    private func isStandIn(_ file: SourceFile) -> Bool { file.name == "MemoryFileSystem.swift" }

    private var cores: [SourceFile] {
        let paths = Set(targets.filter(\.isCore).map(\.path))
        return SourceTree.sources.filter { paths.contains($0.targetPath) }
    }

    private struct Edge: Hashable {
        let from: String
        let to: String
    }

    /// The pairs of different folders in which the first imports a target of the second.
    private var folderEdges: Set<Edge> {
        let folders = Dictionary(SourceTree.sources.map { ($0.target, $0.layer) }) { $1 }
        return Set(
            SourceTree.sources.flatMap { file in
                file.imports.compactMap { folders[$0] }.filter { $0 != file.layer }
                    .map { Edge(from: file.layer, to: $0) }
            })
    }
}

/// Records one issue for each place where the pattern occurs in code.
func expectNone(_ pattern: Regex<Substring>, in files: [SourceFile]) {
    for file in files {
        for place in file.lines(matching: pattern) {
            Issue.record("not allowed here: \(place)")
        }
    }
}
