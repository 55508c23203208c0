import NIOCore
import Synchronization

/// The open connections of one HTTP listener.
///
/// The listener never rejects a connection, because it may carry a health check. At the limit, a
/// new connection replaces the one that has been idle for the longest time or, if few are idle, the
/// one with the oldest request in progress.
///
/// Invariant: a connection is in exactly one of `idle` and `busy` from its admission until it is
/// closed or replaced.
package final class HTTPConnections: Sendable {
    /// The number of connections that a listener may have even if other listeners have exhausted
    /// the `ConnectionBudget`. They use descriptors of its reserve.
    package static let guaranteed = 8
    /// The number of idle connections that are not replaced, because their first request may be
    /// about to arrive.
    package static let protectedIdle = guaranteed / 2
    private static let reportInterval = TimeAmount.minutes(1)

    private struct State {
        var idle = ChannelQueue()
        var busy = ChannelQueue()
        var nextReport = NIODeadline.distantPast
    }

    private let state = Mutex(State())
    private let maxConnections: Int
    private let budget: ConnectionBudget
    private let limitReached: @Sendable (Int) -> Void

    /// - Parameters:
    ///   - maxConnections: the listener's own limit, at least `guaranteed`.
    ///   - limitReached: called with the number of connections when one is replaced, at most once a
    ///     minute.
    package init(
        maxConnections: Int = .max, budget: ConnectionBudget = .shared,
        limitReached: @escaping @Sendable (Int) -> Void
    ) {
        self.maxConnections = maxConnections
        self.budget = budget
        self.limitReached = limitReached
    }

    /// Counts an accepted connection until it closes. Returns the connection that it replaces, if
    /// any, which the caller must close.
    package func admit(_ channel: any Channel) -> (any Channel)? {
        let limit = budget.admit(channel) ? maxConnections : Self.guaranteed
        var reportedCount: Int?
        let replaced = state.withLock { state -> (any Channel)? in
            defer { state.idle.append(channel) }
            let count = state.idle.count + state.busy.count
            guard count >= limit else { return nil }
            if state.nextReport <= .now() {
                state.nextReport = .now() + Self.reportInterval
                reportedCount = count
            }
            return state.idle.count > Self.protectedIdle
                ? state.idle.popFirst() : state.busy.popFirst()
        }
        channel.closeFuture.whenComplete { [self] _ in
            state.withLock { _ = $0.idle.remove(channel) || $0.busy.remove(channel) }
        }
        if let reportedCount { limitReached(reportedCount) }
        return replaced
    }

    /// Records that a request has arrived on a connection.
    package func requestStarted(on channel: any Channel) {
        state.withLock { if $0.idle.remove(channel) { $0.busy.append(channel) } }
    }

    /// Records that a connection's response has been sent.
    package func requestEnded(on channel: any Channel) {
        state.withLock { if $0.busy.remove(channel) { $0.idle.append(channel) } }
    }
}

/// A queue of distinct channels, any of which can be removed in constant time.
private struct ChannelQueue {
    private struct Link {
        let channel: any Channel
        var previous: ObjectIdentifier?
        var next: ObjectIdentifier?
    }

    private var links: [ObjectIdentifier: Link] = [:]
    private var first: ObjectIdentifier?
    private var last: ObjectIdentifier?

    var count: Int { links.count }

    mutating func append(_ channel: any Channel) {
        let id = ObjectIdentifier(channel)
        links[id] = Link(channel: channel, previous: last)
        if let last { links[last]?.next = id } else { first = id }
        last = id
    }

    /// Returns whether the channel was in the queue.
    mutating func remove(_ channel: any Channel) -> Bool {
        guard let link = links.removeValue(forKey: ObjectIdentifier(channel)) else { return false }
        if let previous = link.previous {
            links[previous]?.next = link.next
        } else {
            first = link.next
        }
        if let next = link.next {
            links[next]?.previous = link.previous
        } else {
            last = link.previous
        }
        return true
    }

    mutating func popFirst() -> (any Channel)? {
        guard let first, let channel = links[first]?.channel else { return nil }
        _ = remove(channel)
        return channel
    }
}
