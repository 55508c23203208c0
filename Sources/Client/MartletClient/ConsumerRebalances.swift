import ClientCore

/// Delivers rebalance events, and waits for the consumer to leave its group.
extension ConsumerWaiters {
    /// - Parameters:
    ///   - finish: notifies the consumer's state machine that a revocation has been handled.
    ///   - before: called before an event is handled.
    func handleRevocations(
        finish: @escaping @Sendable (UInt64) -> Void, before: @escaping @Sendable () -> Void
    ) {
        state.withLock { state in
            state.finish = finish
            state.before = before
        }
    }

    func setHandler(_ handler: (@Sendable (RebalanceEvent) async -> Void)?) {
        state.withLock { $0.handler = handler }
    }

    /// Delivers events to the handler in order, on a task that runs while any are queued.
    func handle(_ event: RebalanceEvent, _ ticket: UInt64?) {
        let start = state.withLock { state -> Bool in
            state.events.append((event, ticket))
            if state.isHandling { return false }
            state.isHandling = true
            return true
        }
        guard start else { return }
        if state.withLock({ $0.handler == nil }) {
            while let (_, ticket) = nextEvent() { finish(ticket) }
            return
        }
        Task {
            while let (event, ticket) = self.nextEvent() {
                let handler = self.state.withLock { $0.handler }
                await handler?(event)
                self.finish(ticket)
            }
        }
    }

    private func nextEvent() -> (RebalanceEvent, UInt64?)? {
        state.withLock { state in
            guard !state.events.isEmpty else {
                state.isHandling = false
                return nil
            }
            return state.events.removeFirst()
        }
    }

    private func finish(_ ticket: UInt64?) {
        guard let ticket else { return }
        let finish = state.withLock { $0.finish }
        finish?(ticket)
    }

    // MARK: Shutdown

    func left() {
        let waiters = state.withLock { state in
            state.hasLeft = true
            defer { state.leaving = [] }
            return state.leaving
        }
        for waiter in waiters { waiter.resume() }
    }

    /// Calls `leave`, then waits until the consumer has left its group or `limit` expires.
    func waitLeft(
        _ loop: ClientLoop<ConsumerCore>, atMost limit: Duration, _ leave: () -> Void
    ) async {
        leave()
        loop.at(ClientLoop<ConsumerCore>.now + limit) { self.left() }
        await withCheckedContinuation { continuation in
            let hasLeft = state.withLock { state in
                if !state.hasLeft { state.leaving.append(continuation) }
                return state.hasLeft
            }
            if hasLeft { continuation.resume() }
        }
    }
}
