import MartletClient

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// A member of a share group. Each value is a word and a number, and the word selects the outcome:
/// `reject`, `fail` (every time), `retry` (fail the first time), `slow` (accept after that many
/// milliseconds), or any other to accept.
///
/// Before it acknowledges a record, it prints the number, the delivery count and the outcome with
/// one `write`, so that several workers can append to one file.
enum QueueWorker {
    static func run(
        _ bootstrap: String, group: String, _ topic: String, concurrency: Int,
        _ given: [String: String]
    ) async throws {
        let properties = given.merging(["bootstrap.servers": bootstrap, "group.id": group]) { $1 }
        let queue = try ShareConsumer(
            ShareConsumerSettings(properties: properties), topics: [topic])
        try await queue.process(concurrency: concurrency) { delivery in
            let words = String(decoding: delivery.value ?? [], as: UTF8.self).split(separator: " ")
            let number = words.last.flatMap { Int($0) } ?? 0
            if words.first == "slow" { try await Task.sleep(for: .milliseconds(number)) }
            let outcome: DeliveryOutcome =
                switch words.first {
                case "reject": .reject
                case "fail": .release
                case "retry" where delivery.deliveryCount == 1: .release
                default: .accept
                }
            let line = "\(number) \(delivery.deliveryCount) \(outcome.rawValue)\n"
            guard write(1, line, line.utf8.count) == line.utf8.count else {
                throw RecordPipe.Complaint(text: "cannot write to standard output")
            }
            try delivery.enqueue(outcome)
        }
    }
}
