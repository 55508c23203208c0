public import ClientCore
public import Logging

/// Runs `body` with a new producer, and closes it afterwards, also if `body` throws or its task is
/// cancelled.
///
///     try await withProducer(bootstrap: "localhost:9092") { producer in
///         try await producer.send("hello", to: "greetings")
///     }
///
/// - Throws: the error of `body`; otherwise those of `Producer.init` and `Producer.close`.
@discardableResult
nonisolated(nonsending) public func withProducer<Result>(
    _ settings: ProducerSettings, logger: Logger = Logger(label: "martlet.producer"),
    _ body: nonisolated(nonsending) (Producer) async throws -> Result
) async throws -> Result {
    let producer = try Producer(settings, logger: logger)
    let result: Result
    do { result = try await body(producer) } catch let first {
        do throws(ClientError) { try await producer.close() } catch {
            logger.warning("cannot close the producer", metadata: ["error": "\(error)"])
        }
        throw first
    }
    try await producer.close()
    return result
}

/// Runs `body` with a new producer that has Kafka's default settings, as modified by `configure`.
@discardableResult
nonisolated(nonsending) public func withProducer<Result>(
    bootstrap: String, logger: Logger = Logger(label: "martlet.producer"),
    configure: (inout ProducerSettings) -> Void = { _ in },
    run body: nonisolated(nonsending) (Producer) async throws -> Result
) async throws -> Result {
    var settings = ProducerSettings(network: try .init(servers: bootstrap))
    configure(&settings)
    return try await withProducer(settings, logger: logger, body)
}

/// Runs `body` with a new consumer, and closes it afterwards, also if `body` throws or its task is
/// cancelled. Closing commits the processed records, and leaves the group.
///
/// - Throws: the errors of `Consumer.init` and of `body`.
@discardableResult
nonisolated(nonsending) public func withConsumer<Result>(
    _ settings: ConsumerSettings, logger: Logger = Logger(label: "martlet.consumer"),
    _ body: nonisolated(nonsending) (Consumer) async throws -> Result
) async throws -> Result {
    let consumer = try Consumer(settings, logger: logger)
    let result: Result
    do { result = try await body(consumer) } catch {
        await consumer.close()
        throw error
    }
    await consumer.close()
    return result
}

/// Runs `body` with a new consumer that has Kafka's default settings, as modified by `configure`.
@discardableResult
nonisolated(nonsending) public func withConsumer<Result>(
    bootstrap: String, logger: Logger = Logger(label: "martlet.consumer"),
    configure: (inout ConsumerSettings) -> Void = { _ in },
    run body: nonisolated(nonsending) (Consumer) async throws -> Result
) async throws -> Result {
    var settings = ConsumerSettings(network: try .init(servers: bootstrap))
    configure(&settings)
    return try await withConsumer(settings, logger: logger, body)
}
