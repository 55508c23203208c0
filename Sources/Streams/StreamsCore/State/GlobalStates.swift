public import ClientCore

/// An instance's global tables. Each holds all partitions of its topic and is shared by all tasks.
///
/// The owner passes in every record of `topics` from the beginning, and starts tasks only after
/// reaching the topics' initial end offsets.
public final class GlobalStates {
    /// The source topics of the tables.
    public let topics: [String]
    private let states: [String: GlobalState]

    public init(_ topology: Topology) {
        states = topology.globals.mapValues { $0() }
        topics = Set(states.values.map(\.topic)).sorted()
    }

    /// Applies a record to the tables of its topic.
    public func take(_ record: ConsumerRecord) throws {
        for state in states.values where state.topic == record.topic { try state.take(record) }
    }

    @inlinable func table<Key: Hashable, Value>(_ name: String) -> KeyValueStore<Key, Value> {
        guard let table = object(name) as? KeyValueStore<Key, Value> else {
            preconditionFailure(
                "no global table named \(name) has the requested key and value types")
        }
        return table
    }

    @usableFromInline func object(_ name: String) -> AnyObject? { states[name]?.object }
}

/// A type-erased global table.
@usableFromInline final class GlobalState {
    let topic: String
    let object: AnyObject
    let take: (ConsumerRecord) throws -> Void

    @usableFromInline init(
        _ topic: String, _ object: AnyObject, take: @escaping (ConsumerRecord) throws -> Void
    ) {
        self.topic = topic
        self.object = object
        self.take = take
    }
}
