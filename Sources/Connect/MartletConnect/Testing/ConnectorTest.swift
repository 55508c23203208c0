import ConnectCore
import ConnectWorkerCore
import KafkaWire
import Logging

/// Tests a connector without a worker or broker. It runs a task, kills it at points determined by a
/// seed, restarts it from the stored offsets, and checks that no record is lost.
///
///     let test = ConnectorTest(["topic": "numbers", "count": "100"])
///     let outcome = try await test.read(Numbers.self, expecting: (0..<100).map { .int64($0) })
///     #expect(outcome.kills > 0)
public struct ConnectorTest: Sendable {
    /// The statistics of a test that passed.
    public struct Outcome: Sendable, Equatable {
        /// The number of times the task was killed.
        public var kills = 0
        /// The number of duplicate values.
        public var repeated = 0
        /// For a sink, the number of trailing records that it did not commit. They are not checked.
        public var uncommitted = 0
    }

    /// A violation of the connector's delivery guarantee.
    public struct Failure: Error, CustomStringConvertible {
        public let description: String
    }

    let config: [String: String]
    /// The seed that determines the kill points.
    public var seed: UInt64
    /// The maximum number of times to kill the task.
    public var kills = 10
    /// The timeout for the whole test.
    public var timeout = Duration.seconds(60)

    /// How long to wait after a `RetriableError`.
    static let backoff = Duration.milliseconds(10)

    /// - Parameter config: the keys of the connector's `Settings`.
    public init(_ config: [String: String], seed: UInt64 = 1) {
        self.config = config
        self.seed = seed
    }

    /// Starts a single task that does all the work.
    func start<Kind: Connector>(_: Kind.Type) async throws -> Kind {
        let own = try await Kind.tasks(try Kind.Settings(config: config), atMost: 1).first ?? [:]
        let settings = try Kind.Settings(config: config.merging(own) { $1 })
        let context = TaskContext(id: TaskID("test", 0), log: Logger(label: Kind.className))
        return try await retrying { try await Kind(settings, context) }
    }

    func retrying<Value>(_ body: () async throws -> Value) async throws -> Value {
        while true {
            do { return try await body() } catch is RetriableError {
                try await Task.sleep(for: Self.backoff)
            }
        }
    }

    /// Runs `body`, and cancels it after `timeout`.
    func inTime(_ body: @escaping @Sendable () async throws -> Outcome) async throws -> Outcome {
        try await withThrowingTaskGroup(of: Outcome?.self) { group in
            group.addTask { try await body() }
            group.addTask { [timeout] in
                try await Task.sleep(for: timeout)
                return nil
            }
            defer { group.cancelAll() }
            if let outcome = try await group.next() ?? nil { return outcome }
            group.cancelAll()
            // Prefer the cancelled body's error, which reports the missing values.
            do { _ = try await group.next() } catch is CancellationError {}
            throw Failure(
                description: "the connector test with seed \(seed) did not finish within \(timeout)"
            )
        }
    }

    /// Returns true at random, about `times` times in `records` calls.
    static func isDrawn(_ times: Int, in records: Int, _ random: inout SplitMix64) -> Bool {
        Int.random(in: 0..<max(1, records), using: &random) < times
    }

    /// Returns the number of duplicates of expected values.
    ///
    /// - Throws: `Failure` if a value occurs less often than expected.
    func repeats(of expected: [ConnectValue], in found: [ConnectValue], kills: Int) throws -> Int {
        var surplus: [ConnectValue: Int] = [:]
        for value in found { surplus[value, default: 0] += 1 }
        let lost = expected.filter { value in
            surplus[value, default: 0] -= 1
            return surplus[value, default: 0] < 0
        }
        guard lost.isEmpty else {
            throw Failure(
                description:
                    "the connector test with seed \(seed) lost \(lost.count) of \(expected.count) "
                    + "values after \(kills) task kills; the first missing value: \(lost[0])"
            )
        }
        return Set(expected).reduce(0) { $0 + surplus[$1, default: 0] }
    }
}
