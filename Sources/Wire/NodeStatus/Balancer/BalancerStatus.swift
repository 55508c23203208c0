import KafkaText
import KafkaWire

/// The activity of the balancer and its reasons (ADR 95). The active broker with the lowest ID
/// reports it, unless `martlet.balance` is `off` there and no move is left.
///
/// It is the result of `StatusQuery.balancer`.
package struct BalancerStatus: Equatable, Sendable {
    /// The state of the balancer.
    package enum Activity: String, Sendable {
        /// No move is possible or needed. `problems` lists the goals that are not met.
        case idle
        /// It waits for something that passes: a restart, an offline broker, an operator's
        /// reassignment, or the confirmation that an imbalance persists.
        case waiting
        /// It starts no move until an outage ends or an operator acts.
        case blocked
        /// `martlet.balance` is `advise`, and `on` would start the planned moves.
        case advising
        /// Moves are in progress, or about to start.
        case moving
        /// `martlet.balance.paused` is set.
        case paused
    }

    /// A move that is in progress or planned.
    package struct Move: Equatable, Sendable {
        package let partition: TopicPartition
        /// The replicas before and after the move, the preferred leader first.
        package let from: [Int32]
        package let to: [Int32]
        package let reason: MoveReason
        /// The bytes that its new replicas copy in total.
        package let bytes: Int64
        /// The bytes that they have copied; `nil` unless the move is in progress.
        package let copiedBytes: Int64?

        /// Creates an entry.
        package init(
            _ partition: TopicPartition, from: [Int32], to: [Int32], reason: MoveReason,
            bytes: Int64, copiedBytes: Int64? = nil
        ) {
            self.partition = partition
            self.from = from
            self.to = to
            self.reason = reason
            self.bytes = bytes
            self.copiedBytes = copiedBytes
        }

        fileprivate init?(_ fields: JSONFields) {
            guard let topic = fields.text("topic"), let index: Int32 = fields.number("partition"),
                let reason: MoveReason = fields.choice("reason")
            else { return nil }
            self.init(
                TopicPartition(topic: topic, partition: index), from: fields.numbers("from"),
                to: fields.numbers("to"), reason: reason, bytes: fields.amount("bytes") ?? 0,
                copiedBytes: fields.amount("copiedBytes"))
        }

        fileprivate var json: JSONValue {
            .members([
                "topic": .string(partition.topic), "partition": .integer(partition.partition),
                "from": .integers(from), "to": .integers(to), "reason": .string(reason.rawValue),
                "bytes": .integer(bytes), "copiedBytes": copiedBytes.map { .integer($0) },
            ])
        }
    }

    /// A goal that the balancer cannot meet.
    package struct Problem: Equatable, Sendable {
        /// Sentences with the cause and the remedy. They name no topic.
        package let text: String
        /// One of the affected partitions.
        package var example: TopicPartition?

        /// Creates an entry.
        package init(_ text: String, example: TopicPartition? = nil) {
            self.text = text
            self.example = example
        }

        fileprivate init?(_ fields: JSONFields) {
            guard let text = fields.text("text") else { return nil }
            self.init(text)
            guard let topic = fields.text("topic"), let index: Int32 = fields.number("partition")
            else { return }
            example = TopicPartition(topic: topic, partition: index)
        }

        fileprivate var json: JSONValue {
            .members([
                "text": .string(text), "topic": example.map { .string($0.topic) },
                "partition": example.map { .integer($0.partition) },
            ])
        }
    }

    /// The maximum number of planned moves in `moves`.
    package static let maxPlannedMoves = 100
    /// The maximum number of `problems`, which must fit into a config value.
    package static let maxProblems = 20

    /// The broker that runs the balancer.
    package var broker: Int32
    /// The value of `martlet.balance` on that broker.
    package var mode: String
    package var activity: Activity
    /// Sentences that give the reason for the activity, and the remedy if it is `blocked`.
    package var explanation: String
    /// The moves in progress, and then the first planned ones.
    package var moves: [Move] = []
    /// The moves in progress, those that are planned, and those of this plan that have completed.
    package var runningCount = 0
    package var plannedCount = 0
    package var completedCount = 0
    /// The bytes that the running and planned moves must still copy.
    package var bytesLeft: Int64 = 0
    /// The current throttle of each broker, which is below its maximum while clients slow down.
    package var bytesPerSecond: Int64 = 0
    /// An estimate at that throttle; `nil` if there are no moves.
    package var secondsLeft: Int64?
    package var problems: [Problem] = []
    /// The brokers that are marked for removal and have no replicas, in ascending order.
    package var drainedBrokers: [Int32] = []

    /// Creates a status without moves.
    package init(broker: Int32, mode: String, _ activity: Activity, _ explanation: String) {
        self.broker = broker
        self.mode = mode
        self.activity = activity
        self.explanation = explanation
    }

    /// Removes the moves and examples of the topics that are not visible. The counts include them.
    package mutating func hide(unless isVisible: (_ topic: String) -> Bool) {
        moves = moves.filter { isVisible($0.partition.topic) }
        for index in problems.indices {
            guard let topic = problems[index].example?.topic, !isVisible(topic) else { continue }
            problems[index].example = nil
        }
    }

    /// The status as a JSON object whose members are named like the properties.
    package var json: JSONValue { json(moves: .array(moves.map(\.json))) }

    private func json(moves: JSONValue?) -> JSONValue {
        .members([
            "broker": .integer(broker), "mode": .string(mode),
            "activity": .string(activity.rawValue), "explanation": .string(explanation),
            "runningCount": .integer(runningCount), "plannedCount": .integer(plannedCount),
            "completedCount": .integer(completedCount), "bytesLeft": .integer(bytesLeft),
            "bytesPerSecond": .integer(bytesPerSecond),
            "secondsLeft": secondsLeft.map { .integer($0) } ?? .null,
            "problems": .array(problems.map(\.json)),
            "drainedBrokers": .integers(drainedBrokers) ?? [], "moves": moves,
        ])
    }

    /// The entries of a DescribeConfigs response: the summary, and then one for each move.
    package var entries: [StatusEntry] {
        let key = StatusKey.balancer
        return [key.entry(value: json(moves: nil).description)]
            + moves.map { key.entry("\($0.partition)", value: $0.json.description) }
    }

    /// Parses the values of `entries`, ignoring unknown members. Returns `nil` unless the first one
    /// is a summary. An activity of a later release counts as `waiting`.
    package init?(entries: [String]) {
        guard let own = entries.first.flatMap({ JSONFields($0) }),
            let broker: Int32 = own.number("broker"), let mode = own.text("mode")
        else { return nil }
        self.init(
            broker: broker, mode: mode, own.choice("activity") ?? .waiting,
            own.text("explanation") ?? "")
        runningCount = Int(own.amount("runningCount") ?? 0)
        plannedCount = Int(own.amount("plannedCount") ?? 0)
        completedCount = Int(own.amount("completedCount") ?? 0)
        bytesLeft = own.amount("bytesLeft") ?? 0
        bytesPerSecond = own.amount("bytesPerSecond") ?? 0
        secondsLeft = own.amount("secondsLeft")
        problems = own.objects("problems").compactMap(Problem.init)
        drainedBrokers = own.numbers("drainedBrokers")
        moves = entries.dropFirst().compactMap { JSONFields($0).flatMap(Move.init) }
    }
}

/// The purpose of one of the balancer's moves. The raw values are stored in the metadata.
package enum MoveReason: String, CaseIterable, Sendable {
    case replace
    case drain
    case disk
    case balance
    case leaders
    case traffic

    /// The purpose as a phrase, such as `replace an offline broker`.
    package var purpose: String {
        switch self {
        case .replace: "replace an offline broker"
        case .drain: "drain a broker that is marked for removal"
        case .disk: "relieve a disk that is filling up"
        case .balance: "spread replicas evenly over brokers and racks"
        case .leaders: "spread or place the preferred leaders"
        case .traffic: "spread the leaders' traffic evenly"
        }
    }
}
