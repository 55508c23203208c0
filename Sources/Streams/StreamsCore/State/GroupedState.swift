/// Values by group and member, all of them as bytes: which rows of one table want which row of
/// another. In the changelog a key is int32 length of the group, group, member.
@usableFromInline final class GroupedState: KeptState {
    @usableFromInline struct Place: Hashable {
        @usableFromInline let group: [UInt8]
        @usableFromInline let member: [UInt8]

        @usableFromInline init(group: [UInt8], member: [UInt8]) {
            self.group = group
            self.member = member
        }

        var key: [UInt8] { Int32(clamping: group.count).bigEndianBytes + group + member }
    }

    private struct Kept {
        /// `nil` for a member that has left, until the shelf knows it.
        var value: [UInt8]?
        var timestamp: Int64
    }

    @usableFromInline var shelf: StateShelf?
    /// All there is, or what the shelf does not have yet.
    private var groups: [[UInt8]: [[UInt8]: Kept]] = [:]
    private var changed: [Place] = []

    @usableFromInline init() {}

    /// - Parameter value: `nil` removes the member.
    @usableFromInline func set(_ place: Place, _ value: [UInt8]?, _ timestamp: Int64) {
        groups[place.group, default: [:]][place.member] = Kept(value: value, timestamp: timestamp)
        changed.append(place)
    }

    /// The members of a group with their values, in the order of their bytes.
    @usableFromInline func members(of group: [UInt8]) -> [(member: [UInt8], value: [UInt8])] {
        let known = groups[group] ?? [:]
        var members = known.compactMap { member, kept in kept.value.map { (member, $0) } }
        let start = Place(group: group, member: []).key
        shelf?.forEach(start) { entry in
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

    private func forget(_ place: Place) {
        groups[place.group]?[place.member] = nil
        if groups[place.group]?.isEmpty == true { groups[place.group] = nil }
    }

    @usableFromInline func restore(key: [UInt8], value: [UInt8]?, timestamp: Int64) throws {
        let size = key.count >= 4 ? Int(key.span.integer(at: 0) as Int32) : -1
        guard size >= 0, size <= key.count - 4 else {
            throw FormatError("a changelog of subscriptions with a key of \(key.count) bytes")
        }
        let place = Place(group: Array(key[4..<4 + size]), member: Array(key[(4 + size)...]))
        guard let value else { return forget(place) }
        groups[place.group, default: [:]][place.member] = Kept(value: value, timestamp: timestamp)
    }

    @usableFromInline var memory: Int { changed.count * objectOverhead }

    @usableFromInline func trim() { if shelf != nil { groups = [:] } }
    @usableFromInline func forget() { trim() }
}
