extension BrokerLoop {
    /// Runs `work` on the node's `NodeTiering`, and passes the value with which it completes to
    /// `then`, on this loop. `work` must complete exactly once.
    func onTiering<Value: Sendable>(
        _ work: @escaping @Sendable (NodeTiering, @escaping (Value) -> Void) -> Void,
        then: @escaping (Value, ClockReading) -> Void
    ) {
        let id = tieringCalls.add { result, now in
            guard let value = result as? Value else {
                preconditionFailure("a call to the tiering thread returned another call's result")
            }
            then(value, now)
        }
        let index = index
        emit(
            .tiering(
                TieringJob { tiering in
                    let context = tiering.context
                    work(tiering) { value in
                        context.onLoop(index) { loop, now in
                            loop.tieringCalls.take(id)?(value, now)
                        }
                    }
                }))
    }
}
