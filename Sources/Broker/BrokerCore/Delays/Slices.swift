import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// The two ways in which an event loop does work that grows with the installation (ADR 92): it
/// reads an immutable view on an I/O thread, and visits mutable state in slices.
extension RequestServices {
    /// Whether the requester may perform an operation on a resource. A denial is audited if the
    /// last argument is `true`.
    typealias Permits = (ACLOperation, ACLResource, String, Bool) -> Bool

    /// Responds with the message that `build` computes from the view: at once if that takes less
    /// than a slice, and otherwise on an I/O thread.
    ///
    /// - Parameter work: the estimated cost, in the units of `WorkBudget`.
    func respond(
        to context: RequestContext, work: Int,
        _ build: @escaping @Sendable (BrokerView, Permits) -> any KafkaMessage
    ) {
        guard work <= WorkBudget.slice else {
            return inBackground(context) { [view] _ in build(view, view.access(of: context)) }
        }
        respond(build(view) { allows($0, $1, $2, context, auditsDenial: $3) }, to: context)
    }

    /// Calls `body` for each item, in slices, and then `then`.
    ///
    /// - Parameter cost: the units of `WorkBudget` that `body` takes.
    func visit<Items: Collection>(
        _ items: Items, cost: Int, now: ClockReading,
        _ body: @escaping (Items.Element, ClockReading) -> Void,
        then: @escaping (ClockReading) -> Void = { _ in }
    ) {
        var rest = items[...]
        inSlices(now: now) { budget, now in
            while !budget.isSpent, let item = rest.popFirst() {
                budget.spend(cost)
                body(item, now)
            }
            if rest.isEmpty { then(now) }
            return rest.isEmpty
        }
    }

    /// Starts work for each item, in slices, and passes all results to `then` in the order of the
    /// items. `start` must call its callback exactly once.
    ///
    /// - Parameter cost: the units of `WorkBudget` that `start` takes.
    func collect<Item, Value>(
        _ items: [Item], cost: Int = WorkBudget.operation, now: ClockReading,
        start: @escaping (Item, ClockReading, @escaping (Value, ClockReading) -> Void) -> Void,
        then: @escaping ([Value], ClockReading) -> Void
    ) {
        guard !items.isEmpty else { return then([], now) }
        var values = [Value?](repeating: nil, count: items.count)
        var missing = items.count
        visit(items.indices, cost: cost, now: now) { index, now in
            start(items[index], now) { value, now in
                values[index] = .some(value)
                missing -= 1
                if missing == 0 { then(values.compactMap { $0 }, now) }
            }
        }
    }
}

extension BrokerLoop {
    func inSlices(now: ClockReading, _ slice: @escaping (inout WorkBudget, ClockReading) -> Bool) {
        var budget = WorkBudget()
        guard !slice(&budget, now) else { return }
        delayed.slices.append { $0.inSlices(now: $1, slice) }
    }

    /// Runs the slice that has waited longest, and returns whether there was one.
    @discardableResult func runSlice(now: ClockReading) -> Bool {
        guard let slice = delayed.slices.popFirst() else { return false }
        slice(self, now)
        return true
    }
}
