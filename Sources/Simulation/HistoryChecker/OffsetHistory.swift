/// The values that a group's committed offset for one partition may have.
struct OffsetHistory {
    private struct Ask {
        var offset: Int64
        var transaction: String?
        var line: Int
    }
    /// Commits that were requested but not acknowledged. Each may or may not have taken effect.
    private var open: [Ask] = []
    private var last: (offset: Int64, line: Int) = (-1, 0)

    mutating func ask(_ offset: Int64, transaction: String?, line: Int) {
        open.append(Ask(offset: offset, transaction: transaction, line: line))
    }

    mutating func acknowledge(_ offset: Int64, line: Int) {
        if let index = open.lastIndex(where: { $0.offset == offset && $0.transaction == nil }) {
            open.remove(at: index)
        }
        last = (offset, line)
    }

    /// Applies the offset commits of a transaction that has committed.
    mutating func settle(transaction: String, line: Int) {
        for ask in open where ask.transaction == transaction { last = (ask.offset, line) }
        open.removeAll { $0.transaction == transaction }
    }

    /// Returns a description of the anomaly if a fetched offset is impossible, otherwise nil.
    func check(_ offset: Int64) -> (text: String, lines: [Int])? {
        if offset == last.offset || open.contains(where: { $0.offset == offset }) { return nil }
        let lines = last.line > 0 ? [last.line] : []
        return ("but \(last.offset) was committed last", lines)
    }
}
