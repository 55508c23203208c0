import KafkaWire

/// The time range within which records of two streams are joined.
public struct JoinWindow: Sendable {
    /// How much older (`before`) and newer (`after`) the other record may be, in ms.
    @usableFromInline let before: Int64
    @usableFromInline let after: Int64
    @usableFromInline let grace: Int64

    @inlinable init(before: Int64, after: Int64, grace: Int64) {
        self.before = before
        self.after = after
        self.grace = grace
    }

    /// Joins records whose timestamps differ by at most `difference`.
    @inlinable public static func within(_ difference: Duration, grace: Duration = .zero)
        -> JoinWindow
    {
        JoinWindow(
            before: difference.milliseconds, after: difference.milliseconds,
            grace: grace.milliseconds)
    }

    /// Joins records of the other stream that are at most `before` older or `after` newer. A
    /// negative bound shifts the window: `before: .seconds(-5), after: .seconds(20)` joins records
    /// that are 5 to 20 s newer. The sum of the bounds must not be negative.
    @inlinable public static func between(
        before: Duration, after: Duration, grace: Duration = .zero
    ) -> JoinWindow {
        JoinWindow(
            before: before.milliseconds, after: after.milliseconds, grace: grace.milliseconds)
    }

    /// The window from the other stream's perspective.
    @inlinable var reversed: JoinWindow { JoinWindow(before: after, after: before, grace: grace) }
    /// How long records are retained, in ms of event time.
    @inlinable var retention: Int64 {
        max(0, before).saturatingSum(max(0, after)).saturatingSum(grace)
    }
}

extension Stream where Key: Hashable {
    /// Joins the records of two streams that have equal keys and timestamps within the window.
    ///
    /// - Parameter name: the name of the stores that buffer the records.
    @inlinable public func join<Other, Joined>(
        _ name: String, _ other: Stream<Key, Other>, _ window: JoinWindow,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value, Other) throws -> Joined
    ) -> Stream<Key, Joined> {
        join(name, other, window, format, left: false, right: false) { _, left, right in
            guard let left, let right else {
                preconditionFailure("an inner join produced a result with one side missing")
            }
            return try combine(left, right)
        }
    }

    /// Performs a windowed join that also emits this stream's unmatched records once their window
    /// has closed.
    @inlinable public func leftJoin<Other, Joined>(
        _ name: String, _ other: Stream<Key, Other>, _ window: JoinWindow,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        join(name, other, window, format, left: true, right: false) { _, left, right in
            guard let left else {
                preconditionFailure("a left join produced a result without a left-side record")
            }
            return try combine(left, right)
        }
    }

    /// Performs a windowed join that also emits the unmatched records of both streams.
    @inlinable public func outerJoin<Other, Joined>(
        _ name: String, _ other: Stream<Key, Other>, _ window: JoinWindow,
        as format: Format<Joined>? = nil,
        _ combine: @escaping @Sendable (Value?, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        join(name, other, window, format, left: true, right: true) { try combine($1, $2) }
    }

    @inlinable func join<Other, Joined>(
        _ name: String, _ other: Stream<Key, Other>, _ window: JoinWindow,
        _ format: Format<Joined>?, left: Bool, right: Bool,
        _ combine: @escaping @Sendable (Key?, Value?, Other?) throws -> Joined
    ) -> Stream<Key, Joined> {
        let one = together
        let two = other.together
        let names = ["\(name)-this-join-store", "\(name)-other-join-store"]
        guard let oneFormat = one.value, let twoFormat = two.value else {
            flow.report("\(name) stores values that have no format: call values(as:) before it")
            return Stream<Key, Joined>(flow: flow, step: step, key: key, value: format)
        }
        if window.before.saturatingSum(window.after) < 0 || window.grace < 0 {
            flow.report(
                "\(name) has a negative join window or grace period: the sum of before and after, "
                    + "and the grace period, must be at least 0")
        }
        flow.checkSidesArriveTogether(of: name, one.step, two.step)
        for state in names {
            flow.declare(state, StateTopic.windowConfigs(retention: window.retention))
        }
        let inputs = (one.step, two.step)
        let keys = one.key
        let number = flow.add(
            .step("join", name: name), inputs: [inputs.0, inputs.1], states: names,
            copartitioned: [inputs.0, inputs.1]
        ) { context, number in
            let next: Outlet<Key, Joined> = context.makeOutlet(of: number)
            func state<Kept>(_ name: String, _ format: Format<Kept>) -> TimeOrderedStore<Key, Kept>
            {
                context.state(name) {
                    TimeOrderedStore(keys, format, .window, retention: window.retention)
                }
            }
            let ones = state(names[0], oneFormat)
            let twos = state(names[1], twoFormat)
            let time = JoinTime(name, context)
            let here = JoinSide(window, ones, twos, time, next, side: 1, sendsAlone: left) {
                try combine($0, $1, $2)
            }
            let there = JoinSide(
                window.reversed, twos, ones, time, next, side: 0, sendsAlone: right
            ) { try combine($0, $2, $1) }
            context.afterRestore {
                time.resume()
                try here.takeOver(name, with: there)
                try here.resume()
                try there.resume()
            }
            context.outlet(of: inputs.0, Key.self, Value.self).add { try here.receive($0) }
            context.outlet(of: inputs.1, Key.self, Other.self).add { try there.receive($0) }
        }
        return Stream<Key, Joined>(
            flow: flow, step: number, key: key, value: format ?? (value as? Format<Joined>))
    }
}
