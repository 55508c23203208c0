import KafkaWire

/// A record that a share consumer has acquired.
package struct AcquiredRecord: Sendable {
    /// The record.
    package let record: ConsumerRecord
    /// How often the group has acquired the record, including this time.
    package let deliveryCount: Int
    let partition: SharedPartition
    /// The fetch that acquired it, which distinguishes two deliveries of one record.
    let acquisition: UInt64

    var key: RecordLocks.Key { .init(partition: partition, offset: record.offset.rawValue) }
}

/// The locks that a share consumer holds, and the acquired records that it has not delivered yet.
struct RecordLocks {
    struct Key: Hashable, Comparable {
        var partition: SharedPartition
        var offset: Int64

        static func < (a: Key, b: Key) -> Bool { (a.partition, a.offset) < (b.partition, b.offset) }
    }

    struct Lock {
        var broker: BrokerID
        var acquisition: UInt64
        var expiry: ClientInstant
        /// When to renew it; `nil` while a renewal is pending, or if it is not renewed.
        var renewal: ClientInstant?
        /// The time after which it is no longer renewed automatically; `nil` if it never is.
        var renewedUntil: ClientInstant?
    }

    private var locks: [Key: Lock] = [:]
    /// The undelivered records, from `head` on.
    private var buffer: [AcquiredRecord] = []
    private var head = 0
    /// No lock expires or is due for renewal before this time.
    private(set) var nextCheck: ClientInstant?

    var isEmpty: Bool { locks.isEmpty }
    /// The number of undelivered records.
    var buffered: Int { buffer.count - head }
    /// The number of records that the application is processing.
    var delivered: Int { locks.count - buffered }

    subscript(key: Key) -> Lock? { locks[key] }

    /// Adds acquired records. They supersede earlier deliveries of the same records.
    mutating func add(_ records: [AcquiredRecord], _ lock: Lock) {
        var supersedes = false
        for record in records where locks.updateValue(lock, forKey: record.key) != nil {
            supersedes = true
        }
        if supersedes { dropUnlockedRecords() }
        buffer.removeFirst(head)
        head = 0
        buffer += records
        nextCheck = earlier(nextCheck, lock.renewal ?? lock.expiry)
    }

    /// Removes and returns up to `count` undelivered records.
    ///
    /// - Parameter renews: whether their locks are still renewed automatically.
    mutating func take(_ count: Int, renews: Bool) -> [AcquiredRecord] {
        let records = Array(buffer[head...].prefix(count))
        head += records.count
        if head == buffer.count {
            buffer = []
            head = 0
        }
        if !renews { for record in records { locks[record.key]?.renewedUntil = nil } }
        return records
    }

    /// Removes the lock of a delivered record.
    mutating func remove(_ key: Key) { locks[key] = nil }

    /// Removes the matching locks with their undelivered records, and returns them in order.
    @discardableResult
    mutating func removeAll(where isGone: (Key, Lock) -> Bool) -> [(key: Key, value: Lock)] {
        let gone = locks.filter { isGone($0.key, $0.value) }.sorted { $0.key < $1.key }
        for (key, _) in gone { locks[key] = nil }
        if !gone.isEmpty { dropUnlockedRecords() }
        return gone
    }

    /// Removes the undelivered records and their locks, and returns the locks.
    mutating func removeUndelivered() -> [(key: Key, value: Lock)] {
        let keys = Set(buffer[head...].map(\.key))
        return removeAll { key, _ in keys.contains(key) }
    }

    /// Records that a broker has restarted a lock.
    mutating func renewed(_ key: Key, at start: ClientInstant, for duration: Duration) {
        locks[key]?.expiry = start + duration
        locks[key]?.renewal = start + duration / 2
        nextCheck = earlier(nextCheck, start + duration / 2)
    }

    /// Removes the expired locks, and returns those that must be renewed now.
    mutating func advance(_ now: ClientInstant) -> [(key: Key, value: Lock)] {
        guard let nextCheck, nextCheck <= now else { return [] }
        removeAll { $1.expiry <= now }
        let due = locks.filter { $0.value.renewal.map { $0 <= now } ?? false }
            .sorted { $0.key < $1.key }
        for (key, _) in due { locks[key]?.renewal = nil }
        self.nextCheck = locks.values.map { $0.renewal ?? $0.expiry }.min()
        return due.filter { $0.value.renewedUntil.map { now < $0 } ?? false }
    }

    private mutating func dropUnlockedRecords() {
        let locks = locks
        buffer = buffer[head...].filter { locks[$0.key]?.acquisition == $0.acquisition }
        head = 0
    }
}

/// Counts the records that the application has recently finished, which limits prefetching.
struct ProcessingPace {
    private var period = Duration.milliseconds(50)
    private var periodEnd = ClientInstant(nanoseconds: 0)
    private var current = 0
    private var previous = 0

    /// Adapts the period to the duration of a fetch, so that prefetching can hide it.
    mutating func measured(roundTrip: Duration) {
        period = min(max(.milliseconds(50), roundTrip * 4), .seconds(1))
    }

    mutating func finished(_ now: ClientInstant) {
        if now >= periodEnd {
            previous = now < periodEnd + period ? current : 0
            current = 0
            periodEnd = now + period
        }
        current += 1
    }

    /// Returns the number of records that were finished in a recent period.
    func recent(_ now: ClientInstant) -> Int {
        if now < periodEnd { return max(current, previous) }
        return now < periodEnd + period ? current : 0
    }
}
