import KafkaCoordinators
import KafkaProtocol
import KafkaWire

extension API {
    static let describeTransactions = API(
        DescribeTransactionsRequest.self,
        needs: .named((.describe, .transactionalID), (.describe, .topic))
    ) { TransactionAdminHandler(loop: $0).describeTransactions($1, $2) }
    static let listTransactions = API(
        ListTransactionsRequest.self, needs: .named((.describe, .transactionalID))
    ) { TransactionAdminHandler(loop: $0).listTransactions($1, $2) }
}

/// DescribeTransactions (key 65) and ListTransactions (key 66): KIP-664, KIP-994, KIP-1152.
private struct TransactionAdminHandler {
    unowned let loop: any CoordinatorServices

    func describeTransactions(_ request: DescribeTransactionsRequest, _ context: RequestContext) {
        loop.gather(request.transactionalIDs, context) { id in
            GatheredPart(
                cell: loop.transactionShard(of: id, for: .describe, context),
                failed: { description(of: id, .failure($0)) },
                operation: { (machine: TransactionMachine, caller, _) in
                    machine.describe(id, Respondent(caller) { description(of: id, $0) })
                })
        } merge: { responses, view in
            var states = responses.flatMap {
                ($0 as? DescribeTransactionsResponse)?.transactionStates ?? []
            }
            for index in states.indices {
                states[index].topics.removeAll {
                    !view.allows(.describe, .topic, $0.topic, context, auditsDenial: false)
                }
            }
            return DescribeTransactionsResponse(transactionStates: states)
        }
    }

    func listTransactions(_ request: ListTransactionsRequest, _ context: RequestContext) {
        guard let pattern = TransactionalIDPattern(request.transactionalIDPattern) else {
            return loop.respond(
                ListTransactionsResponse(errorCode: KafkaError.invalidRegularExpression.rawValue),
                to: context)
        }
        var filter = TransactionFilter()
        filter.producerIDs = Set(request.producerIDFilters)
        filter.durationMs = request.durationFilter
        filter.states = request.stateFilters.compactMap { TransactionState(name: $0) }
        filter.matchesNoState = !request.stateFilters.isEmpty && filter.states.isEmpty
        let unknown = request.stateFilters.filter { TransactionState(name: $0) == nil }
        loop.list(\.transactions, context, id: \.transactionalID) {
            $0.list(filter, $1, &$2, &$3)
        } response: { (listed: Result<[ListTransactionsResponse.TransactionState], _>, view) in
            var response = ListTransactionsResponse(unknownStateFilters: unknown)
            switch listed {
            case .failure(let error): response.errorCode = error.rawValue
            case .success(let states):
                let permits = view.access(of: context)
                response.transactionStates = pattern.matching(states).filter {
                    permits(.describe, .transactionalID, $0.transactionalID, false)
                }
            }
            return response
        }
    }
}

/// Builds the partial response for one transactional id.
private func description(
    of id: String, _ result: Result<DescribeTransactionsResponse.TransactionState, KafkaError>
) -> any KafkaMessage {
    switch result {
    case .success(let state): DescribeTransactionsResponse(transactionStates: [state])
    case .failure(let error):
        DescribeTransactionsResponse(transactionStates: [
            .init(errorCode: error.rawValue, transactionalID: id)
        ])
    }
}

/// A filter for the listed transactional ids: those that fully match a regular expression
/// (KIP-1152), or all of them.
private struct TransactionalIDPattern {
    private let pattern: TopicPattern?

    /// Returns `nil` if the pattern is invalid.
    init?(_ text: String?) {
        guard let text, !text.isEmpty else {
            pattern = nil
            return
        }
        guard let pattern = try? TopicPattern(text) else { return nil }
        self.pattern = pattern
    }

    func matching(
        _ states: [ListTransactionsResponse.TransactionState]
    ) -> [ListTransactionsResponse.TransactionState] {
        guard var matcher = pattern?.matcher() else { return states }
        return states.filter { matcher.matches(Self.ascii($0.transactionalID)) }
    }

    /// Patterns support only ASCII, so any other character is replaced by one that only wildcards
    /// such as `.` match.
    private static func ascii(_ id: String) -> String {
        var text = String.UnicodeScalarView()
        for scalar in id.unicodeScalars { text.append(scalar.isASCII ? scalar : "\u{7F}") }
        return String(text)
    }
}
