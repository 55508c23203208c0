import ClientCore
import KafkaWire
import Logging
import ServiceLifecycle

extension ShareConsumer {
    /// Runs `handler` for each delivery, for up to `concurrency` deliveries at once, and then
    /// closes the consumer.
    ///
    ///     try await queue.process(concurrency: 8) { delivery in try await send(delivery.value) }
    ///
    /// A delivery is accepted if the handler returns and released if it throws, unless the handler
    /// has finished it. Its lock is renewed while the handler runs, for at most
    /// `max.poll.interval.ms`. A failed acknowledgement does not end the call: it is reported to
    /// ``onAcknowledgement(_:)``, and the record may be delivered again.
    ///
    /// After ``stop()`` or a graceful shutdown of the task (swift-service-lifecycle), the call
    /// returns once the running handlers have returned and their outcomes are stored. Cancelling
    /// the task also cancels the handlers.
    ///
    /// - Throws: `invalidState` if `concurrency` is below 1; `broker` or `security` if the member
    ///   may not join or read.
    public func process(
        concurrency: Int = 1, _ handler: @escaping @Sendable (ShareDelivery) async throws -> Void
    ) async throws {
        guard concurrency >= 1 else {
            throw ClientError.invalidState("concurrency must be at least 1, not \(concurrency)")
        }
        let failure = await withGracefulShutdownHandler {
            await withTaskGroup(of: ClientError?.self) { tasks in
                for _ in 0..<concurrency { tasks.addTask { await self.work(handler) } }
                var first: ClientError?
                for await error in tasks { first = first ?? error }
                return first
            }
        } onGracefulShutdown: {
            self.stop()
        }
        // `close` throws only failures of acknowledgements, which have already been reported.
        try? await close()
        if let failure { throw failure }
    }

    /// Processes deliveries one after the other. Returns the error that stopped the consumer.
    private func work(
        _ handler: @Sendable (ShareDelivery) async throws -> Void
    ) async -> ClientError? {
        while true {
            do throws(ClientError) {
                guard
                    let delivery = try await runner.read(count: 1, renews: true, timeout: nil).first
                else { return nil }
                await handle(delivery, with: handler)
            } catch {
                guard case .corruptRecords = error else {
                    stop()
                    return error
                }
                runner.waiters.log.error(
                    "releasing records that cannot be decoded", metadata: ["error": "\(error)"])
            }
        }
    }

    private func handle(
        _ delivery: ShareDelivery, with handler: @Sendable (ShareDelivery) async throws -> Void
    ) async {
        do {
            try await handler(delivery)
            delivery.enqueueUnlessFinished(.accept)
        } catch {
            delivery.enqueueUnlessFinished(.release)
            let record = delivery.record
            runner.waiters.log.warning(
                "the handler of a delivery failed",
                metadata: [
                    "partition": "\(record.topic)-\(record.partition)",
                    "offset": "\(record.offset)", "delivery": "\(delivery.deliveryCount)",
                    "error": "\(error)",
                ])
        }
    }
}
