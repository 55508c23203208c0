import Coordinators
import KafkaProtocol
import KafkaWire

/// Merges the responses of several shards into the response to one request.
final class Gathering {
    private var parts: [(any KafkaMessage)?]
    private var missing: Int
    private let merge: ([any KafkaMessage]) -> any KafkaMessage

    init(parts count: Int, merge: @escaping ([any KafkaMessage]) -> any KafkaMessage) {
        parts = Array(repeating: nil, count: count)
        missing = count
        self.merge = merge
    }

    /// Stores one part. Returns the merged response if it was the last part.
    func take(_ message: any KafkaMessage, as part: Int) -> (any KafkaMessage)? {
        parts[part] = message
        missing -= 1
        return missing == 0 ? merge(parts.compactMap { $0 }) : nil
    }
}

/// One shard's part of a response.
struct GatheredPart<Machine: HostedMachine> {
    /// The shard, or the error if the request has none.
    var cell: Result<ShardCell<Machine>, KafkaError>
    /// Builds the partial response for an operation that did not run or was lost.
    var failed: (KafkaError) -> any KafkaMessage
    var operation: (Machine, Caller, Moment) -> Void
}

extension BrokerLoop {
    /// Runs an operation on each of several shards and responds with the result of `merge`, which
    /// receives the partial responses in the order of `parts`.
    func gather<Machine>(
        _ context: RequestContext, _ parts: [GatheredPart<Machine>],
        merge: @escaping ([any KafkaMessage]) -> any KafkaMessage
    ) {
        guard !parts.isEmpty else { return answer(merge([]), to: context) }
        let gathering = Gathering(parts: parts.count, merge: merge)
        for (index, part) in parts.enumerated() {
            let ticket = newTicket()
            delay(
                PendingRequest(context: context, kind: .part(gathering, index)), ticket: ticket,
                deadline: nil)
            let refusal =
                switch part.cell {
                case .success(let cell):
                    cell.run(on: self, now: context.now) { machine, now in
                        part.operation(machine, Caller(ticket), now)
                    }
                case .failure(let error): error
                }
            if let refusal { completed(ticket, message: part.failed(refusal), now: context.now) }
        }
    }
}
