import KafkaConfig
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore
@testable import PartitionCells
@testable import TieredStorage

extension NodeMaintenance {
    /// Applies retention as if the clocks had run steadily until `wallMs`.
    func applyRetention(now wallMs: Int64) -> MaintenanceOutcome {
        var outcome = MaintenanceOutcome()
        for cell in view.allCells { applyRetention(to: cell, now: wallMs, &outcome) }
        return outcome
    }
}

/// The remote stores of a `TestNode`. They outlive its restarts, and respond immediately unless a
/// test fails or holds their requests.
final class TestStores {
    /// A request that has not been performed yet.
    typealias Held = (ticket: StoreScheduler.Ticket, role: StoreRole, request: StoreRequest)

    /// The error of a store that is down.
    static let down = StoreError(.unavailable, "the store is down")

    var own: MemoryStore?
    let source: MemoryStore?
    /// The inode of `meta.properties` with which a node starts.
    var inode: UInt = 1
    /// Every request that the node has sent.
    var requests: [StoreRequest] = []
    /// Returns the error with which a request fails without taking effect.
    var fails: (StoreRequest) -> StoreError? = { _ in nil }
    /// Returns whether a request waits for `TestNode.releaseHeld`.
    var holds: (StoreRequest) -> Bool = { _ in false }
    private(set) var held: [Held] = []
    /// The requests that earlier processes left in flight. A test may `perform` them late.
    private(set) var abandoned: [StoreRequest] = []

    init(own: MemoryStore? = MemoryStore(), source: MemoryStore? = nil) {
        self.own = own
        self.source = source
    }

    /// The objects of the node's own store.
    var objects: [String: [UInt8]] {
        get { own?.objects ?? [:] }
        set { own?.objects = newValue }
    }

    /// Returns the sorted keys of the node's own store that have this suffix.
    func keys(endingIn suffix: String) -> [String] {
        objects.keys.filter { $0.hasSuffix(suffix) }.sorted()
    }

    var locations: RemoteStores {
        RemoteStores(own: own.map { _ in "/store" }, source: source.map { _ in "/source" })
    }

    /// Names the stores, and shortens the task interval to 1 s and the delete delay to 2 s.
    func configure(_ options: inout NodeOptions) {
        options.staticConfigs["martlet.remote.storage"] = locations.own
        options.staticConfigs["martlet.remote.source"] = locations.source
        options.staticConfigs["remote.log.manager.task.interval.ms"] = "1000"
        options.staticConfigs["remote.log.manager.task.retry.backoff.max.ms"] = "1000"
        options.staticConfigs["martlet.remote.delete.delay.ms"] = "2000"
    }

    /// Returns the outcome of a request, or `nil` if it is held.
    func receive(
        _ ticket: StoreScheduler.Ticket, _ role: StoreRole, _ request: StoreRequest
    ) -> StoreOutcome? {
        requests.append(request)
        if let error = fails(request) { return .failure(error) }
        guard holds(request) else { return perform(request, on: role) }
        held.append((ticket, role, request))
        return nil
    }

    func perform(_ request: StoreRequest, on role: StoreRole = .own) -> StoreOutcome {
        (role == .own ? own : source)?.perform(request) ?? .failure(Self.down)
    }

    func takeHeld() -> [Held] {
        defer { held = [] }
        return held
    }

    func abandonHeld() { abandoned += takeHeld().map(\.request) }

    /// Returns the newest catalog of a partition in the node's own store.
    func catalog(_ topicID: KafkaUUID, partition: Int32 = 0) throws -> Catalog? {
        let scheduler = StoreScheduler(monotonicMs: 0, wallMs: 0)
        var loaded: Result<Catalog?, StoreError>?
        CatalogLoader(scheduler.client(), topicID: topicID, partition: partition).newest {
            loaded = $0
        }
        own?.drain(scheduler)
        return try #require(loaded).get()
    }
}

extension TestClient {
    /// Creates a tiered topic with segments of 1 KiB that keeps no uploaded segment locally.
    @discardableResult
    func createTieredTopic(
        _ name: String, partitions: Int32 = 1, configs: [String: String] = [:]
    ) throws -> KafkaUUID {
        let defaults = [
            "remote.storage.enable": "true", "internal.segment.bytes": "1024",
            "local.retention.bytes": "1", "retention.ms": "-1",
        ]
        return try createTopic(
            name, partitions: partitions, configs: defaults.merging(configs) { $1 })
    }

    /// Produces `count` records that each fill one segment of a tiered topic.
    func produceSegments(_ count: Int, to topic: String, partition: Int32 = 0) throws {
        for _ in 0..<count {
            try produce([String(repeating: "x", count: 600)], to: topic, partition: partition)
        }
    }
}

extension TestNode {
    /// Lets the uploads run for 3 s, and then applies local retention.
    func uploadAndTrim() {
        run(ms: 3000)
        maintain { $0.applyRetention(now: clock.now.wallMs) }
    }
}
