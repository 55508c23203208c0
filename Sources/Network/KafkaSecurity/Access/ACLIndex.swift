import KafkaText
import KafkaWire

/// ACLs, indexed by resource and by principal. A change to a copy clones only a few nodes.
///
/// The keys hold hashes of the names, so that a lookup compares integers. A range of keys may
/// therefore contain unrelated ACLs, and every reader must check the entries that it finds.
package struct ACLIndex: Sendable {
    /// An ACL with its id and its parsed host.
    package final class Entry: Sendable {
        private enum Host {
            case any
            case address(NetworkAddress)
            case range(NetworkRange)
            /// The ACL's host is not a valid address, so it matches no client.
            case none
        }
        package let id: KafkaUUID
        package let acl: ACL
        private let host: Host

        init(_ acl: ACL, id: KafkaUUID) {
            self.id = id
            self.acl = acl
            host =
                if acl.host == ACL.wildcard {
                    .any
                } else if let address = NetworkAddress(acl.host) {
                    .address(address)
                } else if let range = NetworkRange(acl.host) {
                    .range(range)
                } else {
                    .none
                }
        }

        /// Returns whether the ACL applies to a client at `address`.
        func covers(_ address: NetworkAddress?) -> Bool {
            switch host {
            case .any: true
            case .address(let own): own == address
            case .range(let range): address.map(range.contains) ?? false
            case .none: false
            }
        }
    }

    /// The position of an ACL in one of the two orders.
    struct Key: Comparable, Sendable {
        var major: UInt64
        var minor: UInt64
        var id = KafkaUUID.zero

        static func < (a: Key, b: Key) -> Bool {
            (a.major, a.minor, a.id.high, a.id.low) < (b.major, b.minor, b.id.high, b.id.low)
        }
    }

    /// Consecutive keys of one order.
    struct KeyRange: Sendable {
        var isByPrincipal = false
        var first: Key
        /// The greatest `major` and `minor`; its id is ignored.
        var last: Key

        /// Creates the range of the keys with `major` whose `minor` starts with the given bits.
        init(major: UInt64, minor: UInt64 = 0, freeBits: UInt64 = 64, isByPrincipal: Bool = false) {
            self.isByPrincipal = isByPrincipal
            first = Key(major: major, minor: minor)
            last = Key(major: major, minor: minor | (.max >> (64 - freeBits)))
        }
    }

    /// Ordered by resource type, pattern, principal and host.
    private var byResource = SortedMap<Key, Entry>()
    /// Ordered by principal, resource type, permission and operation.
    private var byPrincipal = SortedMap<Key, Entry>()
    /// The number of prefixed ACLs by the length of their names, in UTF-8 bytes.
    private var prefixLengths: [ACLResource: [Int: Int]] = [:]

    package init() {}

    /// The number of ACLs.
    package var count: Int { byResource.count }

    /// Adds an ACL under an id that is not in use.
    package mutating func insert(_ acl: ACL, id: KafkaUUID) {
        set(Entry(acl, id: id), for: acl, id: id)
    }

    /// Removes an ACL that was inserted with `id`.
    package mutating func remove(_ acl: ACL, id: KafkaUUID) { set(nil, for: acl, id: id) }

    private mutating func set(_ entry: Entry?, for acl: ACL, id: KafkaUUID) {
        var key = Self.range(of: acl).first
        key.id = id
        byResource[key] = entry
        key = Self.range(of: acl.principal, acl.resource, acl.permission, acl.operation).first
        key.id = id
        byPrincipal[key] = entry
        guard acl.pattern == .prefixed else { return }
        let length = acl.name.utf8.count
        let count = (prefixLengths[acl.resource]?[length] ?? 0) + (entry == nil ? -1 : 1)
        prefixLengths[acl.resource, default: [:]][length] = count > 0 ? count : nil
    }

    /// Returns whether an equal ACL exists.
    package func contains(_ acl: ACL) -> Bool {
        first(in: Self.range(of: acl)) { $0.acl == acl } != nil
    }

    /// Returns the key of the first entry in `range` that satisfies `predicate`.
    func first(in range: KeyRange, where predicate: (Entry) -> Bool) -> Key? {
        var found: Key?
        (range.isByPrincipal ? byPrincipal : byResource).scan(from: range.first) { key, entry in
            guard (key.major, key.minor) <= (range.last.major, range.last.minor) else {
                return false
            }
            if predicate(entry) { found = key }
            return found == nil
        }
        return found
    }
}

// MARK: Ranges

extension ACLIndex {
    /// A resource pattern that may have ACLs.
    struct Pattern {
        let resource: ACLResource
        let type: ACLPattern
        private let name: String
        /// The number of leading bytes of `name` that form the pattern's name.
        private let length: Int
        /// The `major` of its keys.
        let hash: UInt64

        init(_ resource: ACLResource, _ type: ACLPattern, _ name: String, length: Int? = nil) {
            self.resource = resource
            self.type = type
            self.name = name
            self.length = length ?? name.utf8.count
            var mixed = UInt64(type.rawValue)
            for byte in name.utf8.prefix(self.length) {
                mixed = (mixed ^ UInt64(byte)) &* 0x9E37_79B9_7F4A_7C15
            }
            hash = UInt64(resource.rawValue) << 56 | mixed >> 8
        }

        /// Returns whether `acl` has this pattern.
        func isPattern(of acl: ACL) -> Bool {
            guard acl.resource == resource, acl.pattern == type, acl.name.utf8.count == length
            else { return false }
            return length == name.utf8.count
                ? name.hasSameBytes(as: acl.name) : name.hasBytePrefix(acl.name)
        }

        /// Returns the range of its ACLs, or of those of one principal, or also of one host.
        func range(principal: String? = nil, host: String? = nil) -> KeyRange {
            guard let principal else { return KeyRange(major: hash) }
            let minor = principal.stableHash << 32 | (host?.stableHash ?? 0) & 0xFFFF_FFFF
            return KeyRange(major: hash, minor: minor, freeBits: host == nil ? 32 : 0)
        }
    }

    /// Returns the prefixed patterns that may apply to a resource, in no particular order.
    func prefixes(of name: String, _ resource: ACLResource) -> [Pattern] {
        guard let lengths = prefixLengths[resource] else { return [] }
        return lengths.keys.compactMap {
            $0 <= name.utf8.count ? Pattern(resource, .prefixed, name, length: $0) : nil
        }
    }

    /// Returns all patterns that may apply to a resource, in no particular order.
    func patterns(covering name: String, _ resource: ACLResource) -> [Pattern] {
        var patterns = prefixes(of: name, resource)
        patterns.append(Pattern(resource, .literal, name))
        if name != ACL.wildcard { patterns.append(Pattern(resource, .literal, ACL.wildcard)) }
        return patterns
    }

    private static func range(of acl: ACL) -> KeyRange {
        Pattern(acl.resource, acl.pattern, acl.name).range(principal: acl.principal, host: acl.host)
    }

    /// Returns the range of a principal's ACLs. Each value narrows it, up to the first `nil`.
    static func range(
        of principal: String, _ resource: ACLResource?, _ permission: ACLPermission?,
        _ operation: ACLOperation?
    ) -> KeyRange {
        var minor: UInt64 = 0
        var freeBits: UInt64 = 64
        for code in [resource?.rawValue, permission?.rawValue, operation?.rawValue] {
            guard let code else { break }
            freeBits -= 8
            minor |= UInt64(code) << freeBits
        }
        return KeyRange(
            major: principal.stableHash, minor: minor, freeBits: freeBits, isByPrincipal: true)
    }

    /// Returns disjoint ranges that contain all ACLs that `filter` matches.
    func ranges(for filter: ACLFilter) -> [KeyRange] {
        if filter.name == nil, let principal = filter.principal {
            return [Self.range(of: principal, filter.resource, filter.permission, filter.operation)]
        }
        let resources = filter.resource.map { [$0] } ?? ACLResource.allCases
        guard let name = filter.name else {
            return resources.map {
                var range = KeyRange(major: UInt64($0.rawValue) << 56)
                range.last.major |= .max >> 8
                return range
            }
        }
        var candidates: [Pattern] = []
        for resource in resources {
            switch filter.pattern {
            case .covering: candidates += patterns(covering: name, resource)
            case .exactly(let type?): candidates.append(Pattern(resource, type, name))
            case .exactly(nil):
                candidates += ACLPattern.allCases.map { Pattern(resource, $0, name) }
            }
        }
        candidates.sort { $0.hash < $1.hash }
        var ranges: [KeyRange] = []
        for pattern in candidates where ranges.last?.first.major != pattern.hash {
            ranges.append(pattern.range(principal: filter.principal, host: filter.host))
        }
        return ranges
    }
}
