import ClientCore
import KafkaRecords
import KafkaWire

/// The changelog of Kafka Streams' `suppress`, which `settled` takes over.
enum JavaSuppression {
    /// Returns a changelog record in the format of `settled`. Java's records have the header `v`.
    ///
    /// Their value is the record context, the last emitted value, the latest change's old and new
    /// values, and the time at which the key was first buffered.
    static func convert(_ record: ConsumerRecord) throws -> (value: [UInt8]?, timestamp: Int64) {
        guard let value = record.value, let version = record.headers.last(where: { $0.key == "v" })
        else { return (record.value, record.timestamp) }
        guard version.value == [3] else {
            throw FormatError(
                "the suppression buffer has format \(version.value ?? []), but only format 3 of "
                    + "Kafka Streams 2.6 and later is supported: upgrade the Java application first"
            )
        }
        var rest = value[...]
        let (origin, timestamp) = try RecordOrigin.read(&rest)
        let emitted = try rest.removeNullableField()
        // A length of -2 stands for an old value that equals the emitted one.
        if rest.starts(with: Int32(-2).bigEndianBytes) {
            rest = rest.dropFirst(4)
        } else {
            _ = try rest.removeNullableField()
        }
        let change = Change(new: try rest.removeNullableField(), old: emitted)
        let held = HeldChange(change: change, since: try rest.removeInteger(), origin: origin)
        return (try Format.held(.bytes).bytes(held), timestamp)
    }
}

/// The third store of a left or outer join in Kafka Streams, with the unmatched records that Java
/// has not emitted yet. It is only read, until the join has committed its own times.
enum JavaUnmatched {
    /// The suffix of the store's name.
    static let suffix = "-shared-join-store"

    /// Returns a task's instance of the store. A key is the timestamp (int64), 1 for the left side
    /// or 0 for the right, and the record's key.
    static func store(_ name: String, in context: TaskContext) -> KeyValueStore<[UInt8], [UInt8]> {
        context.state(name) { KeyValueStore(.bytes, .bytes) }
    }

    /// Returns the record values in an entry. Java's `ListSerializer` writes a strategy byte, the
    /// count, and each element with its length; an element starts with its side.
    static func values(in list: [UInt8]) throws(FormatError) -> [[UInt8]] {
        var rest = list.dropFirst()
        var values = [[UInt8]]()
        let count: Int32 = try rest.removeInteger()
        while values.count < count {
            values.append(Array(try rest.removeLengthPrefixedField().dropFirst()))
        }
        return values
    }
}

extension JoinSide {
    /// The largest timestamp in this side's store. It reads the whole store.
    var newestStored: Int64 { mine.entries().last?.entry.at.time ?? .min }

    /// Brings this side's store in line with Java's unmatched records: schedules those that Java
    /// was late to emit, and marks those that it has emitted early.
    func takeOver(_ unmatched: KeyValueStore<[UInt8], [UInt8]>) throws {
        guard sendsAlone else { return }
        for (key, entry) in mine.entries() where closeTime(entry.at.time) >= time.emittedUpTo {
            let javaKey = try entry.at.time.bigEndianBytes + [UInt8(side)] + mine.keys.bytes(key)
            guard unmatched.row(javaKey) == nil, partners(key, entry.at.time).isEmpty else {
                continue
            }
            mine.set(mine.place(key), entry.at, entry.value, entry.at.time.saturatingSum(1))
        }
        try unmatched.forEach { row in
            var rest = row.key[...]
            let timestamp: Int64 = try rest.removeInteger()
            guard try rest.removeInteger() == UInt8(side), closeTime(timestamp) < time.emittedUpTo
            else { return }
            let key = try mine.keys.value(Array(rest))
            for value in try JavaUnmatched.values(in: row.value ?? []) {
                try expectPartner(key, try mine.values.value(value), timestamp)
            }
        }
    }

    /// Continues a join for which Kafka Streams committed last, so that its times are unknown. Call
    /// it on the left side, before either side resumes.
    @usableFromInline func takeOver(
        _ name: String, with right: JoinSide<Key, Other, Value, Joined>
    ) throws {
        let context = next.context
        guard time.streamTime == .min, context.streamTime > .min else { return }
        time.newest = [right.newestStored, newestStored].map { min($0, context.streamTime) }
        time.streamTime = time.emittedUpTo
        let store = name + JavaUnmatched.suffix
        guard context.states[store] != nil else { return }
        try naming(store, in: context) {
            try takeOver(JavaUnmatched.store(store, in: context))
            try right.takeOver(JavaUnmatched.store(store, in: context))
        }
        // A committed time implies that all earlier records were emitted.
        context.beforeCommit.insert({ [time] in try time.sendAlone() }, at: 0)
    }
}

/// Runs `body`, which reads a store's changelog records, and adds the store's name to a format's
/// error.
func naming(_ store: String, in context: TaskContext, _ body: () throws -> Void) throws {
    do { try body() } catch let error where !(error is FormatPending || error is StateStorageError)
    {
        throw StateStorageError(
            "cannot restore the store \(store) from \(context.changelog(of: store)): "
                + "\(readableDescription(of: error)). Check that its formats match those that "
                + "wrote the changelog")
    }
}

extension WindowResults {
    /// Returns the step's stream time if none was committed for it, as by Kafka Streams unless it
    /// emits on close: the largest timestamp in the store, up to the task's committed time.
    @usableFromInline func streamTimeOfStore() -> Int64 {
        guard context.streamTime > .min,
            let newest = state.entries().lazy.map(\.entry.timestamp).max()
        else { return .min }
        let time = min(newest, context.streamTime)
        if case .hopping = windows.kind { return time }
        // `suppress` emits a window that includes its end 1 ms before it closes.
        return onClose ? time.saturatingSum(1) : time
    }
}
