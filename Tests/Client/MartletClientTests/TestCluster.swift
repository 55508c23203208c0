import Foundation
import MartletClient
import MartletTesting
import Synchronization
import TestSupport
import Testing

/// The cluster that a test uses: any brokers named by `MARTLET_TEST_BOOTSTRAP`, or else a new
/// in-process node for each test.
///
/// The cluster may be shared, so each test uses unique names and deletes its resources afterwards.
final class TestCluster: Sendable {
    /// The cluster of the current test, if it has the trait `.cluster`.
    @TaskLocal static var current: TestCluster?
    /// `host:port,…` of the cluster that the environment names.
    static let named = ProcessInfo.processInfo.environment["MARTLET_TEST_BOOTSTRAP"]

    let bootstrap: String
    private let tag = String(UUID().uuidString.prefix(8)).lowercased()
    private let topics = Mutex<Set<String>>([])
    private let groups = Mutex<Set<String>>([])

    private init(bootstrap: String) { self.bootstrap = bootstrap }

    /// A name that no other test uses.
    func name(_ base: String) -> String { "\(base)-\(tag)" }

    /// Returns a unique name for a topic that the test creates itself.
    func newTopic(_ base: String) -> String {
        let name = name(base)
        topics.withLock { _ = $0.insert(name) }
        return name
    }

    /// Creates a unique topic with one replica. Every partition has a leader when this returns.
    func topic(_ base: String = "t", partitions: Int32 = 3) async throws -> String {
        let name = newTopic(base)
        let admin = try Admin(bootstrap: bootstrap)
        try await admin.createTopic(name, partitions: partitions, replicationFactor: 1)
        try await eventually {
            guard case .success(let topic) = try await admin.describeTopics([name])[name] else {
                return false
            }
            return topic.partitions.count == Int(partitions)
                && topic.partitions.allSatisfy { $0.leader != nil }
        }
        await admin.close()
        return name
    }

    /// Returns a unique group id.
    func group(_ base: String = "g") -> String {
        let name = name(base)
        groups.withLock { _ = $0.insert(name) }
        return name
    }

    /// Runs `body` with a cluster and then deletes the resources that it created.
    static func with(_ body: () async throws -> Void) async throws {
        if let named {
            try await TestCluster(bootstrap: named).run(body)
        } else {
            let martlet = try await Martlet.run { $0.defaultPartitions = 3 }
            do {
                try await TestCluster(bootstrap: martlet.bootstrap).run(body)
            } catch {
                try await martlet.stop()
                throw error
            }
            try await martlet.stop()
        }
    }

    private func run(_ body: () async throws -> Void) async throws {
        do {
            try await Self.$current.withValue(self) { try await body() }
        } catch {
            await leaveNothing()
            throw error
        }
        await leaveNothing()
    }

    private func leaveNothing() async {
        guard Self.named != nil, let admin = try? Admin(bootstrap: bootstrap) else { return }
        _ = try? await admin.deleteTopics(topics.withLock { Array($0) })
        _ = await admin.deleteGroups(groups.withLock { Array($0) })
        await admin.close()
    }
}

/// Returns the cluster of the current test.
func testCluster() throws -> TestCluster { try #require(TestCluster.current) }

/// Gives each test, and each case of one with arguments, its `TestCluster`.
struct ClusterTrait: TestTrait, SuiteTrait, TestScoping {
    var isRecursive: Bool { true }

    func provideScope(
        for test: Test, testCase: Test.Case?,
        performing function: @Sendable () async throws -> Void
    ) async throws {
        guard testCase != nil else { return try await function() }
        try await TestCluster.with(function)
    }
}

extension Trait where Self == ClusterTrait {
    static var cluster: Self { ClusterTrait() }
}
