import Foundation
import KafkaProtocol
import KafkaWire
import MartletClient
import Synchronization
import Testing
import ToolTestSupport

@testable import ToolSupport

/// Tests how the client finds coordinators and when it retries.
@Suite struct CoordinatorSearchTests {
    /// The DeleteGroups results in order, of which the last repeats, and the number of
    /// FindCoordinator requests.
    private final class Script: Sendable {
        let answers: Mutex<[KafkaError?]>
        let searches = Mutex(0)
        let tries = Mutex(0)

        init(_ answers: [KafkaError?]) { self.answers = Mutex(answers) }
    }

    private func broker(
        _ script: Script, search: @escaping @Sendable (Int) -> KafkaError = { _ in .none },
        findCoordinatorVersion: Int16 = 6
    ) throws -> FakeBroker {
        var versions = FakeBroker.versions()
        for index in versions.apiKeys.indices
        where versions.apiKeys[index].apiKey == APIKey.findCoordinator.rawValue {
            versions.apiKeys[index].maxVersion = findCoordinatorVersion
        }
        return try FakeBroker.cluster([], versions: versions) { request in
            switch request.key {
            case .findCoordinator:
                let count = script.searches.withLock {
                    $0 += 1
                    return $0
                }
                return try FakeBroker.coordinators(request, search(count))
            case .deleteGroups:
                script.tries.withLock { $0 += 1 }
                let error = script.answers.withLock { $0.count > 1 ? $0.removeFirst() : $0[0] }
                // A `nil` entry closes the connection.
                guard let error else { return nil }
                let asked = try request.decoded(DeleteGroupsRequest.self)
                return try request.respond(
                    DeleteGroupsResponse(
                        results: asked.groupsNames.map {
                            .init(groupID: $0, errorCode: error.rawValue)
                        }))
            default: return nil
            }
        }
    }

    private func delete(
        _ broker: FakeBroker, _ groups: [String]
    ) throws -> [String: Result<Void, ClientError>] {
        let cluster = try AdminSession(
            servers: broker.address, [:], id: "test", timeout: 20_000)
        defer { cluster.close() }
        return try cluster.call { await $0.deleteGroups(groups) }
    }

    private func error(_ result: Result<Void, ClientError>?) -> KafkaError? {
        guard case .failure(let error)? = result else { return nil }
        return error.kafkaError
    }

    @Test func retriesUntilCoordinatorIsReady() throws {
        let script = Script([.coordinatorLoadInProgress, .notCoordinator, KafkaError.none])
        let broker = try broker(script)
        defer { broker.stop() }
        #expect(error(try delete(broker, ["g"])["g"]) == nil)
        #expect(script.tries.withLock { $0 } == 3)
        // A loading coordinator is retried, but a moved one is looked up again.
        #expect(script.searches.withLock { $0 } == 2)
    }

    @Test func retriesWhenCoordinatorDisconnects() throws {
        let script = Script([nil, KafkaError.none])
        let broker = try broker(script)
        defer { broker.stop() }
        #expect(error(try delete(broker, ["g"])["g"]) == nil)
        #expect(script.tries.withLock { $0 } == 2)
    }

    @Test func waitsForACoordinator() throws {
        let script = Script([KafkaError.none])
        let broker = try broker(script) { $0 < 3 ? .coordinatorNotAvailable : .none }
        defer { broker.stop() }
        let results = try delete(broker, ["a", "a"])
        #expect(results.count == 1 && results.values.allSatisfy { error($0) == nil })
        #expect(script.searches.withLock { $0 } == 3)
        #expect(script.tries.withLock { $0 } == 1)
    }

    @Test func failsAfterTimeout() async throws {
        let script = Script([.coordinatorLoadInProgress])
        let broker = try broker(script)
        defer { broker.stop() }
        // The timeout also covers connecting and the coordinator lookup.
        let admin = try Admin(bootstrap: broker.address) { $0.apiTimeout = .seconds(6) }
        let results = await admin.deleteGroups(["g"])
        await admin.close()
        #expect(error(results["g"]) == .coordinatorLoadInProgress)
        #expect(script.tries.withLock { $0 } > 1)
    }

    @Test func doesNotRetryFatalErrors() throws {
        let script = Script([.nonEmptyGroup])
        let broker = try broker(script)
        defer { broker.stop() }
        #expect(error(try delete(broker, ["g"])["g"]) == .nonEmptyGroup)
        let refusing = try self.broker(Script([KafkaError.none])) { _ in .groupAuthorizationFailed }
        defer { refusing.stop() }
        #expect(error(try delete(refusing, ["g"])["g"]) == .groupAuthorizationFailed)
    }

    @Test func supportsBrokersWithoutBatchedLookup() throws {
        let script = Script([KafkaError.none])
        let broker = try broker(script, findCoordinatorVersion: 3)
        defer { broker.stop() }
        let results = try delete(broker, ["a", "b"])
        #expect(results.count == 2 && results.values.allSatisfy { error($0) == nil })
        #expect(script.searches.withLock { $0 } == 2)
        #expect(script.tries.withLock { $0 } == 2)
    }
}
