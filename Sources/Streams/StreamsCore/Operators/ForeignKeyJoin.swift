extension Table {
    /// Joins each row with the row that its foreign key references in another table. A change on
    /// either side triggers the join. Rows without a foreign key or without a match are dropped.
    ///
    ///     orders.join("with-customer", customers, by: { $1.customer }, as: .utf8) {
    ///         "\($1.name): \($0.total)"
    ///     }
    ///
    /// - Parameters:
    ///   - name: the name of the result's store and of the subscription and response topics.
    ///   - row: returns the foreign key, which is a key of the other table.
    @inlinable public func join<ForeignKey, Other, Joined>(
        _ name: String, _ other: Table<ForeignKey, Other>,
        by row: @escaping @Sendable (Key, Value) throws -> ForeignKey?, as format: Format<Joined>,
        _ combine: @escaping @Sendable (Value, Other) throws -> Joined
    ) -> Table<Key, Joined> {
        join(name, other, row, format, isLeft: false) { value, other in
            try other.map { try combine(value, $0) }
        }
    }

    /// Performs a foreign-key join that keeps all rows of this table, joining unmatched ones with
    /// `nil`.
    @inlinable public func leftJoin<ForeignKey, Other, Joined>(
        _ name: String, _ other: Table<ForeignKey, Other>,
        by row: @escaping @Sendable (Key, Value) throws -> ForeignKey?, as format: Format<Joined>,
        _ combine: @escaping @Sendable (Value, Other?) throws -> Joined
    ) -> Table<Key, Joined> {
        join(name, other, row, format, isLeft: true) { try combine($0, $1) }
    }

    @inlinable func join<ForeignKey, Other, Joined>(
        _ name: String, _ other: Table<ForeignKey, Other>,
        _ row: @escaping @Sendable (Key, Value) throws -> ForeignKey?, _ format: Format<Joined>,
        isLeft: Bool, _ combine: @escaping @Sendable (Value, Other?) throws -> Joined?
    ) -> Table<Key, Joined> {
        guard let value, let otherValue = other.value else {
            flow.report("\(name) joins values that have no format: set one with mapValues(as:)")
            return .missing(flow, step: step, key: key, value: format)
        }
        let hashes = SubscriptionHash(other.key, value)
        let requests = subscribing(name, row, hashes, isLeft: isLeft)
        let subscriptions = flow.through(
            requests, "\(name)-subscription-registration", .subscription(key), beside: other.step)
        let answers = flow.through(
            other.answering(name, subscriptions, key, otherValue),
            "\(name)-subscription-response", .answer(otherValue), beside: step
        ) { $0.value?.partition }
        return resolving(answers, to: requests, row, hashes, format, combine).table(name)
    }

    /// Sends subscription updates for a row's current and previous foreign key.
    @inlinable func subscribing<ForeignKey>(
        _ name: String, _ row: @escaping @Sendable (Key, Value) throws -> ForeignKey?,
        _ hashes: SubscriptionHash<ForeignKey, Value>, isLeft: Bool
    ) -> Stream<ForeignKey, Subscription<Key>> where ForeignKey: Hashable {
        let input = step
        let number = flow.add(.step("subscribe", name: name), inputs: [input]) { context, number in
            let next: Outlet<ForeignKey, Subscription<Key>> = context.makeOutlet(of: number)
            let partition = context.partition
            let isSame = hashes.foreignKeys.keyEquality
            context.outlet(of: input, Key.self, Change<Value>.self).add { message in
                guard let key = message.key, let change = message.value, change.isLatest else {
                    return
                }
                let old = try change.old.flatMap { try row(key, $0) }
                let new = try change.new.flatMap { try row(key, $0) }
                let hash = try change.new.map { try hashes.hash($0, new) }
                func notify(
                    _ foreign: ForeignKey?, _ instruction: Subscription<Key>.Instruction
                ) throws {
                    let subscription = Subscription(
                        hash: hash, instruction: instruction, primary: key,
                        partition: partition)
                    try next.send(foreign, subscription, message.timestamp)
                }
                var hasMoved = old != nil
                if let old, let new { hasMoved = !isSame(old, new) }
                if isLeft {
                    guard change.old != nil || change.new != nil else { return }
                    if hasMoved { try notify(old, .leave) }
                    return try notify(new, .answer)
                }
                guard let new else {
                    if change.new != nil { next.skip(.noKey) }
                    if old != nil { try notify(old, .unsubscribeAndRespond) }
                    return
                }
                if hasMoved { try notify(old, .leave) }
                // The result for the previous foreign key must be deleted even if the new one has
                // no match.
                try notify(new, hasMoved ? .answer : .respondIfPresent)
            }
        }
        return Stream(flow: flow, step: number, key: hashes.foreignKeys, value: .subscription(key))
    }

    /// Responds to subscriptions to this table's rows, immediately and whenever a row changes.
    @inlinable func answering<Primary>(
        _ name: String, _ subscriptions: Stream<Key, Subscription<Primary>>,
        _ primary: Format<Primary>, _ value: Format<Value>
    ) -> Stream<Primary, SubscriptionResponse<Value>> {
        let inputs = (subscriptions.step, step)
        let keys = key
        let rows = lookup
        let state = "\(name)-subscription-store"
        flow.declare(state, StateTopic.tableConfigs)
        let number = flow.add(
            .step("answer", name: name), inputs: [inputs.0, inputs.1], states: [state] + states
        ) { context, number in
            let next: Outlet<Primary, SubscriptionResponse<Value>> = context.makeOutlet(of: number)
            let subscribers = context.state(state) {
                SubscriptionStore(groups: keys.keyEncoding, members: primary.keyEncoding)
            }
            let row = rows(context)
            let format = Format<Subscription<Primary>>.subscription(primary)
            context.outlet(of: inputs.0, Key.self, Subscription<Primary>.self).add { message in
                guard let subscription = message.value else { return }
                let instruction = subscription.instruction
                guard message.key != nil || instruction == .answer else { return next.skip(.noKey) }
                if let key = message.key {
                    let place = SubscriptionStore.Place(
                        group: try keys.bytes(key), member: try primary.bytes(subscription.primary))
                    let isGone = instruction == .leave || instruction == .unsubscribeAndRespond
                    subscribers.set(
                        place, isGone ? nil : try format.bytes(subscription), message.timestamp)
                }
                let found = try message.key.flatMap { try row($0, nil) }
                guard instruction != .leave, instruction != .respondIfPresent || found != nil else {
                    return
                }
                let answer = SubscriptionResponse(
                    hash: subscription.hash,
                    value: instruction == .unsubscribeAndRespond ? nil : found?.value,
                    partition: subscription.partition)
                try next.send(
                    subscription.primary, answer,
                    max(message.timestamp, found?.timestamp ?? message.timestamp))
            }
            context.outlet(of: inputs.1, Key.self, Change<Value>.self).add { message in
                guard let key = message.key, let change = message.value, change.isLatest else {
                    return
                }
                for (_, bytes) in subscribers.members(of: try keys.bytes(key)) {
                    let subscription = try format.value(bytes)
                    let answer = SubscriptionResponse(
                        hash: subscription.hash, value: change.new,
                        partition: subscription.partition)
                    try next.send(subscription.primary, answer, message.timestamp)
                }
            }
        }
        return Stream(flow: flow, step: number, key: primary, value: .answer(value))
    }

    /// Joins rows with their subscription responses, dropping responses to outdated values.
    @inlinable func resolving<ForeignKey, Other, Joined>(
        _ answers: Stream<Key, SubscriptionResponse<Other>>,
        to requests: Stream<ForeignKey, Subscription<Key>>,
        _ foreignKey: @escaping @Sendable (Key, Value) throws -> ForeignKey?,
        _ hashes: SubscriptionHash<ForeignKey, Value>, _ format: Format<Joined>,
        _ combine: @escaping @Sendable (Value, Other?) throws -> Joined?
    ) -> Stream<Key, Joined> {
        let input = answers.step
        let subscriber = requests.step
        let rows = lookup
        let number = flow.add(
            .step("resolve", name: nil), inputs: [input], states: states,
            copartitioned: [input, step]
        ) { context, number in
            let next: Outlet<Key, Joined> = context.makeOutlet(of: number)
            let row = rows(context)
            let partition = context.partition
            let requests = context.outlet(of: subscriber, ForeignKey.self, Subscription<Key>.self)
            context.outlet(of: input, Key.self, SubscriptionResponse<Other>.self).add { message in
                guard let key = message.key, let answer = message.value else { return }
                let current = try row(key, nil)?.value
                func reference() throws -> ForeignKey? {
                    try current.flatMap { try foreignKey(key, $0) }
                }
                switch try hashes.match(answer.hash, current, reference) {
                case .outdated: return
                case .current:
                    let joined = try current.flatMap { try combine($0, answer.value) }
                    try next.send(key, joined, message.timestamp)
                case .unknown:
                    // The response's hash cannot be checked against the current row. Subscribe
                    // again, to get a response whose hash can be.
                    let foreign = try reference()
                    let subscription = Subscription(
                        hash: try current.map { try hashes.hash($0, foreign) },
                        instruction: .answer, primary: key, partition: partition)
                    try requests.send(foreign, subscription, message.timestamp)
                }
            }
        }
        return Stream(flow: flow, step: number, key: key, value: format)
    }
}

extension Flow {
    /// Routes a stream through a topic that is co-partitioned with another step's topics.
    @inlinable func through<Key, Value>(
        _ stream: Stream<Key, Value>, _ name: String, _ format: Format<Value>, beside other: Int,
        partition: (@Sendable (Message<Key, Value>) -> Int32?)? = nil
    ) -> Stream<Key, Value> {
        let topic = Topic("\(self.name)-\(name)-topic", key: stream.key, value: format)
        stream.send(to: topic.name, topic.key, format, partition.map { .fixed($0) } ?? .byKey)
        return source(
            topic,
            own: InternalTopicSpec(
                name: topic.name, partitions: nil, configs: InternalTopicSpec.passing),
            beside: other)
    }
}
