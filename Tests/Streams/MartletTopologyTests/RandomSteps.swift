import MartletTopology
import Synchronization

/// The stream type of random topologies.
typealias Numbers = StreamsCore.Stream<String, Int64>

/// A stateless operator that has an async form. Each fails for some values.
enum StatelessStep: CaseIterable {
    case map, compactMap, flatMap, filter, mapTombstones, flatMapTombstones, filterTombstones

    private struct Invalid: Error {}

    /// Returns up to two results for a value.
    static func results(_ value: Int64?) throws -> [Int64] {
        let number = (value ?? 5) * 31 % 1009
        if number % 17 == 0 { throw Invalid() }
        return Array([number, number + 1].prefix([0, 1, 1, 1, 2][Int(number % 5)]))
    }

    func add(to stream: Numbers) -> Numbers {
        let all = stream.includingTombstones
        switch self {
        case .map: return stream.mapValues { try Self.results($0).last ?? 1 }
        case .compactMap: return stream.compactMapValues { try Self.results($0).last }
        case .flatMap: return stream.flatMapValues { try Self.results($0) }
        case .filter: return stream.filter { try !Self.results($0.value).isEmpty }
        case .mapTombstones: return all.mapValues { try Self.results($0).last }
        case .flatMapTombstones: return all.flatMapValues { try Self.results($0) + [nil] }
        case .filterTombstones: return all.filter { try !Self.results($0.value).isEmpty }
        }
    }

    func addAsync(to stream: Numbers, concurrency: Int, _ service: GatedService) -> Numbers {
        let all = stream.includingTombstones
        let call: @Sendable (Int64?) async throws -> [Int64] = { try await service.call($0) }
        switch self {
        case .map:
            return stream.mapValues(concurrency: concurrency) { try await call($0).last ?? 1 }
        case .compactMap:
            return stream.compactMapValues(concurrency: concurrency) { try await call($0).last }
        case .flatMap: return stream.flatMapValues(concurrency: concurrency) { try await call($0) }
        case .filter:
            return stream.filter(concurrency: concurrency) { try await !call($0.value).isEmpty }
        case .mapTombstones:
            return all.mapValues(concurrency: concurrency) { try await call($0).last }
        case .flatMapTombstones:
            return all.flatMapValues(concurrency: concurrency) { try await call($0) + [nil] }
        case .filterTombstones:
            return all.filter(concurrency: concurrency) { try await !call($0.value).isEmpty }
        }
    }
}

/// A service that responds only during `whileOpen`, so that a task reads as far ahead as it can.
final class GatedService: Sendable {
    /// The calls that wait; `nil` while the service is open.
    private let waiting = Mutex<[CheckedContinuation<Void, Never>]?>([])

    func call(_ value: Int64?) async throws -> [Int64] {
        await withCheckedContinuation { call in
            waiting.withLock { if $0 == nil { call.resume() } else { $0?.append(call) } }
        }
        return try StatelessStep.results(value)
    }

    /// Completes the waiting calls, the newest first, and all calls during `body`.
    func whileOpen(_ body: () async throws -> Void) async rethrows {
        for call in (waiting.withLock { $0.take() } ?? []).reversed() { call.resume() }
        defer { waiting.withLock { $0 = [] } }
        try await body()
    }
}

/// An operator whose results depend on the order of records, on stream time or on a store.
enum StatefulStep: CaseIterable {
    case sum, settled, tumbling, finalHopping, sliding, sessions, repartition, rekey
    case deduplicate, windowStore, versionedStore, numbering

    func add(to stream: Numbers, _ name: String) -> Numbers {
        func windowed(_ windows: Windows, _ emit: Emission = .everyUpdate) -> Numbers {
            stream.windows(windows).sum(name, emit: emit) { $0 }.changes()
                .includingTombstones.rekey("\(name)-keys", as: .utf8) { $0.key?.key }
                .markAsPartitioned()
        }
        let short = Duration.milliseconds(10)
        let long = Duration.milliseconds(20)
        switch self {
        case .sum: return stream.sum(name) { $0 }.changes()
        case .settled: return stream.count(name).settled("\(name)-held", after: short).changes()
        case .tumbling: return windowed(.tumbling(long))
        case .finalHopping: return windowed(.hopping(long, every: short, grace: short), .onClose)
        case .sliding: return windowed(.sliding(short))
        case .sessions: return windowed(.sessions(gap: short))
        case .repartition: return stream.repartition(name)
        case .rekey: return stream.rekey(name, as: .utf8) { "k\($0.value % 3)" }.repartition(name)
        case .deduplicate:
            let store = Store(name, key: .utf8, value: .int64, timeToLive: short)
            return stream.process(with: store) { step in
                { key, record in
                    guard step[store][key] == nil else { return nil }
                    step[store][key] = record.value
                    return record.value
                }
            }
        case .windowStore:
            let store = WindowStore(name, key: .utf8, value: .int64, size: short, retention: long)
            return stream.process(with: store) { step in
                { key, record in
                    step[store][key, start: record.timestamp / 10 * 10] = record.value
                    return step[store].windows(of: key).reduce(0) { $0 + $1.value }
                }
            }
        case .versionedStore:
            let store = VersionedStore(name, key: .utf8, value: .int64, history: long)
            return stream.process(with: store) { step in
                { key, record in
                    step[store].set(record.value, for: key, from: record.timestamp)
                    return step[store].get(key, asOf: record.timestamp - 5)
                }
            }
        case .numbering:
            let store = Store(name, key: .utf8, value: .int64)
            return stream.process(with: store) { step in
                var number = step[store]["last"] ?? 0
                return { _, _ in
                    number += 1
                    step[store]["last"] = number
                    return number + (step.streamTime ?? 0)
                }
            }
        }
    }
}

extension Numbers {
    /// Adds a custom step that emits the value that its function returns, if any.
    fileprivate func process(
        with store: any StateDeclaration,
        _ begin:
            @escaping @Sendable (StepContext<String, Int64>) -> (String, Record<String, Int64>) ->
            Int64?
    ) -> Numbers {
        process("use-\(store.name)", stores: store) { (step: StepContext<String, Int64>) in
            let body = begin(step)
            return { record in
                guard let key = record.key, let value = body(key, record) else { return }
                try step.send(value, key: key, at: record.timestamp)
            }
        }
        .markAsPartitioned()
    }
}
