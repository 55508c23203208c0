/// Passes the changes of one log's number of producers to a total over all logs, and withdraws that
/// number when the log is released. The log's lock protects it.
package final class ProducerTally {
    private let add: (Int) -> Void
    private var count = 0

    /// - Parameter add: adds a number, which may be negative, to the total.
    package init(add: @escaping (Int) -> Void) { self.add = add }

    deinit { update(to: 0) }

    /// Records the log's current number of producers.
    func update(to current: Int) {
        guard current != count else { return }
        add(current - count)
        count = current
    }
}
