/// The subscription store of a foreign-key join: for each foreign key (group), the primary keys
/// (members) of the rows that reference it. A changelog key is the group's int32 length, the group
/// and the member.
@usableFromInline final class SubscriptionStore: StateStore {
    @usableFromInline struct Place: Hashable {
        @usableFromInline let group: [UInt8]
        @usableFromInline let member: [UInt8]

        @usableFromInline init(group: [UInt8], member: [UInt8]) {
            self.group = group
            self.member = member
        }

        /// Parses a changelog key.
        init(key: [UInt8]) throws(FormatError) {
            var rest = key[...]
            do { group = try rest.removeLengthPrefixedField() } catch {
                throw FormatError("invalid key of \(key.count) bytes in a subscription changelog")
            }
            member = Array(rest)
        }

        var key: [UInt8] { Int32(clamping: group.count).bigEndianBytes + group + member }
    }

    private struct Kept {
        /// The serialized subscription; `nil` if it was removed and the removal is not flushed yet.
        var value: [UInt8]?
        var timestamp: Int64
    }

    @usableFromInline var keyspace: StoreKeyspace?
    /// The subscriptions by foreign key and primary key. For a store on disk, only those that are
    /// not stored there yet.
    private var groups: [[UInt8]: [[UInt8]: Kept]] = [:]
    private var changed: [Place] = []
    @usableFromInline let keyEncoding: KeyEncoding?

    /// Creates an empty store for foreign keys (`groups`) and primary keys (`members`) with these
    /// encodings.
    @usableFromInline init(groups: KeyEncoding?, members: KeyEncoding?) {
        guard groups != nil || members != nil else {
            keyEncoding = nil
            return
        }
        let version = (groups?.version ?? 0) << 32 ^ (members?.version ?? 0)
        keyEncoding = KeyEncoding(version: version) { key in
            let stored = try Place(key: key)
            return Place(
                group: try groups?.reencode(stored.group) ?? stored.group,
                member: try members?.reencode(stored.member) ?? stored.member
            ).key
        }
    }

    /// Stores a serialized subscription, or removes it if `value` is `nil`.
    @usableFromInline func set(_ place: Place, _ value: [UInt8]?, _ timestamp: Int64) {
        groups[place.group, default: [:]][place.member] = Kept(value: value, timestamp: timestamp)
        changed.append(place)
    }

    /// Returns the primary keys that subscribe to a foreign key, with their subscriptions, in byte
    /// order.
    @usableFromInline func members(of group: [UInt8]) -> [(member: [UInt8], value: [UInt8])] {
        let known = groups[group] ?? [:]
        var members = known.compactMap { member, kept in kept.value.map { (member, $0) } }
        let start = Place(group: group, member: []).key
        keyspace?.forEach(start) { entry in
            let member = Array(entry.key[start.count...])
            if known[member] == nil { members.append((member, entry.value)) }
        }
        return members.sorted { $0.0.lexicographicallyPrecedes($1.0) }
    }

    @usableFromInline func flush(_ log: ([UInt8], [UInt8]?, Int64) throws -> Void) throws {
        for place in changed {
            guard let kept = groups[place.group]?[place.member] else { continue }
            try log(place.key, kept.value, kept.timestamp)
            if kept.value == nil { forget(place) }
        }
        changed = []
    }

    @usableFromInline func hasValue(for key: [UInt8]) throws -> Bool {
        let place = try Place(key: key)
        if let kept = groups[place.group]?[place.member] { return kept.value != nil }
        var isStored = false
        keyspace?.read(key) { _, _ in isStored = true }
        return isStored
    }

    private func forget(_ place: Place) {
        groups[place.group]?[place.member] = nil
        if groups[place.group]?.isEmpty == true { groups[place.group] = nil }
    }

    @usableFromInline func restore(key: [UInt8], value: [UInt8]?, timestamp: Int64) throws {
        let place = try Place(key: key)
        guard let value else { return forget(place) }
        groups[place.group, default: [:]][place.member] = Kept(value: value, timestamp: timestamp)
    }

    @usableFromInline var memory: Int { changed.count * objectOverhead }

    @usableFromInline func trim() { if keyspace != nil { groups = [:] } }
    @usableFromInline func forget() { trim() }
}
