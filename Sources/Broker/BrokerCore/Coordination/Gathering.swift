import KafkaCoordinators
import KafkaProtocol
import KafkaText
import KafkaWire

/// The work that one coordinator partition (shard) does for a request that spans several, such as
/// DescribeGroups.
struct GatheredPart<Machine: HostedMachine> {
    /// The coordinator shard that runs this part, or the reason why none can, such as
    /// NOT_COORDINATOR or an authorization error.
    var cell: Result<ShardCell<Machine>, KafkaError>
    /// Builds the partial response for an operation that did not run or was lost.
    var failed: (KafkaError) -> any KafkaMessage
    var operation: (Machine, Caller, ClockReading) -> Void
}

/// Requests that concern many groups or transactional ids.
extension BrokerLoop {
    func gather<Item, Machine>(
        _ items: [Item], _ context: RequestContext, part: @escaping (Item) -> GatheredPart<Machine>,
        merge: @escaping @Sendable ([any KafkaMessage], BrokerView) -> any KafkaMessage
    ) {
        collect(items, now: context.now) { [unowned self] item, now, done in
            let part = part(item)
            let ticket = delayed.add(context, kind: .part(done))
            let failure =
                switch part.cell {
                case .success(let cell):
                    cell.run(on: self, now: now) { part.operation($0, ticket, $1) }
                case .failure(let error): error
                }
            if let failure { completed(ticket, message: part.failed(failure), now: now) }
        } then: { [unowned self] (parts: [any KafkaMessage], _) in
            respond(to: context, work: parts.count * WorkBudget.operation) { view, _ in
                merge(parts, view)
            }
        }
    }

    func list<Machine, Item: Sendable>(
        _ kind: KeyPath<CoordinatorCells, [Int32: ShardCell<Machine>]>, _ context: RequestContext,
        id: @escaping @Sendable (Item) -> String,
        page: @escaping (Machine, ClockReading, inout Sweep, inout WorkBudget) -> [Item],
        response: @escaping @Sendable (Result<[Item], KafkaError>, BrokerView) -> any KafkaMessage
    ) {
        let cells = view.coordinators[keyPath: kind].filter { $0.value.state != .inactive }
        var rest = cells.sorted { $0.key < $1.key }.map(\.value)[...]
        var sweep = Sweep()
        weak var swept: Machine?
        var pages: [[Item]] = []
        var failure: KafkaError?
        // The pages that wait for their shard's commit, and the sweeps as one more.
        var pending = 1
        let finish = { [unowned self] in
            pending -= 1
            guard pending == 0 else { return }
            // A shard's previous broker may have responded without it.
            for (number, cell) in view.coordinators[keyPath: kind] where cells[number] == nil {
                if cell.state != .inactive { failure = failure ?? .coordinatorLoadInProgress }
            }
            respond(to: context, work: pages.reduce(0) { $0 + $1.count }) {
                [pages, failure] view, _ in
                if let failure { return response(.failure(failure), view) }
                let items = UTF8Dictionary(pages.joined().map { (id($0), $0) })
                return response(.success(items.valuesSortedByKey()), view)
            }
        }
        inSlices(now: context.now) { [unowned self] budget, now in
            while !budget.isSpent, let cell = rest.first {
                var hasMore = false
                pending += 1
                afterCommit(cell, now: now) { machine, now in
                    // Each shard has its own slots, and so has a shard that was loaded again.
                    if machine !== swept { sweep = Sweep() }
                    swept = machine
                    defer { hasMore = !sweep.isFinished }
                    return page(machine, now, &sweep, &budget)
                } then: { result, _ in
                    switch result {
                    case .success(let page): pages.append(page)
                    // The shard's next broker may have responded already. The client retries.
                    case .failure(.notCoordinator): failure = failure ?? .coordinatorLoadInProgress
                    case .failure(let error): failure = failure ?? error
                    }
                    finish()
                }
                if !hasMore { rest.removeFirst() }
            }
            if rest.isEmpty { finish() }
            return rest.isEmpty || !isConnected(context)
        }
    }

    /// Removes the state of deleted topics from shards. One that is loading catches up afterwards.
    func remove<Machine>(
        _ topics: [TopicRemoval.Topic], from cells: [Int32: ShardCell<Machine>], now: ClockReading,
        _ advance: @escaping (inout TopicRemoval, Machine, inout WorkBudget) -> Void
    ) {
        var rest = cells.sorted { $0.key < $1.key }.map(\.value)[...]
        var removal = TopicRemoval(topics)
        inSlices(now: now) { [unowned self] budget, now in
            while !budget.isSpent, let cell = rest.first {
                let error = cell.run(on: self, now: now) { machine, _ in
                    advance(&removal, machine, &budget)
                }
                guard error != nil || removal.isFinished else { continue }
                rest.removeFirst()
                removal = TopicRemoval(topics)
            }
            return rest.isEmpty
        }
    }
}
