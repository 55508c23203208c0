import KafkaWire

/// A search for the ACLs that match a filter, which can be suspended.
///
/// It examines only the ACLs of the filter's resource name or, without one, of its principal or
/// resource type. Later changes to the index do not affect it.
package struct ACLSearch: Sendable {
    private let index: ACLIndex
    private let filter: ACLFilter
    /// The keys that are still to be examined.
    private var ranges: [ACLIndex.KeyRange]
    /// The matches so far, in no particular order.
    package private(set) var matches: [ACLIndex.Entry] = []

    package init(_ filter: ACLFilter, in index: ACLIndex) {
        self.index = index
        self.filter = filter
        ranges = index.ranges(for: filter)
    }

    /// Continues the search. Returns whether it is complete.
    ///
    /// - Parameter budget: the maximum number of ACLs to examine, which is reduced by their number.
    package mutating func advance(budget: inout Int) -> Bool {
        let filter = filter
        var found: [ACLIndex.Entry] = []
        defer { matches += found }
        while let range = ranges.last {
            let unexamined = index.first(in: range) { entry in
                guard budget > 0 else { return true }
                budget -= 1
                if filter.matches(entry.acl) { found.append(entry) }
                return false
            }
            if let unexamined {
                ranges[ranges.count - 1].first = unexamined
                return false
            }
            ranges.removeLast()
        }
        return true
    }
}

extension ACLIndex {
    /// Returns the ACLs that match `filter`, in order of id.
    package func matches(of filter: ACLFilter) -> [ACL] {
        var search = ACLSearch(filter, in: self)
        var budget = Int.max
        _ = search.advance(budget: &budget)
        return search.matches.sorted { $0.id < $1.id }.map(\.acl)
    }
}
