/// A set of tickets that allocates nothing for the first two. A partition usually has one reader
/// or two followers, which register and are woken for each batch.
struct TicketSet {
    private var first: WaitTicket?
    private var second: WaitTicket?
    /// The other tickets; `nil` if there are none.
    private var rest: Set<WaitTicket>?

    var isEmpty: Bool { first == nil && second == nil && rest == nil }
    var count: Int { (first == nil ? 0 : 1) + (second == nil ? 0 : 1) + (rest?.count ?? 0) }

    /// Adds a ticket unless it is present.
    mutating func insert(_ ticket: WaitTicket) {
        guard first != ticket, second != ticket, rest?.contains(ticket) != true else { return }
        if first == nil {
            first = ticket
        } else if second == nil {
            second = ticket
        } else if rest?.insert(ticket) == nil {
            rest = [ticket]
        }
    }

    /// Removes a ticket if it is present.
    mutating func remove(_ ticket: WaitTicket) {
        if first == ticket {
            first = nil
        } else if second == ticket {
            second = nil
        } else if rest?.remove(ticket) != nil, rest?.isEmpty == true {
            rest = nil
        }
    }

    /// Removes all tickets, and appends them to `wakes` in the order of their loops and numbers.
    mutating func moveAll(to wakes: inout [WaitTicket]) {
        let start = wakes.count
        if let ticket = first.take() { wakes.append(ticket) }
        if let ticket = second.take() { wakes.append(ticket) }
        if let others = rest.take() { wakes += others }
        guard wakes.count > start + 1 else { return }
        wakes[start...].sort { ($0.loop, $0.request) < ($1.loop, $1.request) }
    }

    /// Removes and returns all tickets, in that order.
    mutating func takeAll() -> [WaitTicket] {
        var wakes: [WaitTicket] = []
        if !isEmpty { wakes.reserveCapacity(count) }
        moveAll(to: &wakes)
        return wakes
    }
}
