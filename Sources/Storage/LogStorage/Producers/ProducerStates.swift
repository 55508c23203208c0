import KafkaWire

/// The states of a log's producers, sorted by ID.
///
/// The states are stored in small pages. An insertion therefore never rehashes or moves the whole
/// table, and a change after a copy was taken clones one page and the list of pages. A copy can be
/// read without the log's lock.
///
/// Invariants: no page is empty or has more than `pageSize` entries, and IDs ascend across pages.
package struct ProducerStates: Sendable {
    /// The maximum number of producers in a page.
    static let pageSize = 128
    /// The number of pages that one step of an expiry visits.
    static let pagesPerStep = 32

    /// A page, with its first ID, which a search reads without loading the entries.
    struct Page: Sendable {
        fileprivate(set) var firstID: ProducerID
        fileprivate(set) var entries: [PackedProducer]

        fileprivate init(_ entries: [PackedProducer]) {
            firstID = entries[0].id
            self.entries = entries
        }

        /// Returns the index of the first entry whose ID is `id` or greater.
        fileprivate func position(of id: ProducerID) -> Int {
            entries.partitionPoint { $0.id < id }
        }

        fileprivate mutating func insert(_ entry: PackedProducer, at position: Int) {
            if entries.count == entries.capacity {
                entries.reserveCapacity(Swift.min(2 * entries.count, ProducerStates.pageSize))
            }
            entries.insert(entry, at: position)
            if position == 0 { firstID = entry.id }
        }
    }

    private(set) var pages: [Page] = []
    /// The number of producers.
    package private(set) var count = 0

    /// Creates an empty table.
    package init() {}

    /// The highest producer ID; `nil` if there are no producers.
    package var lastID: ProducerID? { pages.last?.entries.last?.id }

    subscript(id: ProducerID) -> ProducerState? {
        guard !pages.isEmpty else { return nil }
        let page = pages[pageIndex(of: id)]
        let position = page.position(of: id)
        guard position < page.entries.count, page.entries[position].id == id else { return nil }
        return page.entries[position].state
    }

    /// Returns the index of the page to which `id` belongs. There must be a page.
    private func pageIndex(of id: ProducerID) -> Int {
        (1..<pages.count).partitionPoint { pages[$0].firstID <= id } - 1
    }

    /// Adds or replaces a producer's state.
    mutating func store(_ state: ProducerState) {
        guard !pages.isEmpty else {
            pages = [Page([PackedProducer(state)])]
            count = 1
            return
        }
        let id = state.producerID
        let index = pageIndex(of: id)
        let position = pages[index].position(of: id)
        let size = pages[index].entries.count
        if position < size, pages[index].entries[position].id == id {
            return pages[index].entries[position].update(to: state)
        }
        count += 1
        if size < Self.pageSize { return pages[index].insert(PackedProducer(state), at: position) }
        // IDs mostly ascend, so the last page stays full instead of being split.
        if position == size, index == pages.count - 1 {
            return pages.append(Page([PackedProducer(state)]))
        }
        var entries = pages[index].entries
        entries.insert(PackedProducer(state), at: position)
        let halves = [entries[..<(size / 2)], entries[(size / 2)...]]
        pages.replaceSubrange(index...index, with: halves.map { Page(Array($0)) })
    }

    /// Removes the expired producers from `pagesPerStep` pages, starting with the page of `start`.
    /// Returns the ID at which the next step starts, or `nil` after the last page.
    mutating func expire(now: Int64, after expirationMs: Int64, from start: ProducerID)
        -> ProducerID?
    {
        guard !pages.isEmpty else { return nil }
        let first = pageIndex(of: start)
        let end = Swift.min(first + Self.pagesPerStep, pages.count)
        let next = end < pages.count ? pages[end].firstID : nil
        rewrite(first..<end) {
            $0.isExpired(now: now, after: expirationMs)
        } with: { _ in
            nil
        }
        return next
    }

    /// Removes the cached batches below `offset`, and the producers that have neither other batches
    /// nor an open transaction.
    mutating func forgetBatches(below offset: Offset) {
        rewrite(pages.indices) {
            $0.hasBatch(below: offset)
        } with: {
            $0.withoutBatches(below: offset)
        }
    }

    /// Replaces or removes the affected entries of some pages, and merges pages that become small.
    /// Other pages stay shared with the copies of this table.
    private mutating func rewrite(
        _ range: Range<Int>, where isAffected: (PackedProducer) -> Bool,
        with change: (PackedProducer) -> PackedProducer?
    ) {
        guard pages[range].contains(where: { $0.entries.contains(where: isAffected) }) else {
            return
        }
        var kept: [Page] = []
        for page in pages[range] {
            var entries = page.entries
            if entries.contains(where: isAffected) {
                entries = entries.compactMap { isAffected($0) ? change($0) : $0 }
                count -= page.entries.count - entries.count
            }
            if entries.isEmpty { continue }
            if let last = kept.last, last.entries.count + entries.count <= Self.pageSize / 2 {
                kept[kept.count - 1].entries += entries
            } else {
                kept.append(Page(entries))
            }
        }
        pages.replaceSubrange(range, with: kept)
        if pages.count < pages.capacity / 4 { pages = pages.map { $0 } }
    }
}

extension ProducerStates: Sequence {
    /// Iterates over the states in ascending order of their IDs.
    package struct Iterator: IteratorProtocol {
        fileprivate var pages: IndexingIterator<[Page]>
        fileprivate var entries = [PackedProducer]().makeIterator()

        package mutating func next() -> ProducerState? {
            while true {
                if let entry = entries.next() { return entry.state }
                guard let page = pages.next() else { return nil }
                entries = page.entries.makeIterator()
            }
        }
    }

    package func makeIterator() -> Iterator { Iterator(pages: pages.makeIterator()) }

    package var underestimatedCount: Int { count }
}
