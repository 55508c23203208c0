import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// A group at the source.
struct SourceGroup {
    /// The protocol of a group's members, which determines the requests that describe it.
    enum ProtocolName: String {
        case classic, consumer, streams, share
        /// A classic group whose members are not consumers, such as Connect's workers.
        case other
    }

    let id: String
    /// `nil` if no broker has listed the group.
    var coordinator: HostPort?
    var protocolName = ProtocolName.classic
    /// Whether the source has listed it in a state with members; `nil` if it lists no states.
    var hasMembers: Bool? = false

    var isShareGroup: Bool { protocolName == .share }
}

extension SourceGroup {
    fileprivate init(_ listed: ListGroupsResponse.ListedGroup, at address: HostPort) {
        self.init(id: listed.groupID, coordinator: address)
        switch listed.protocolType {
        case "", "consumer":
            protocolName = listed.groupType.lowercased() == "consumer" ? .consumer : .classic
        case "share": protocolName = .share
        case "streams": protocolName = .streams
        default: protocolName = .other
        }
        let state = listed.groupState.lowercased()
        hasMembers = state.isEmpty ? nil : state != "empty" && state != "dead"
    }
}

extension SourceClient {
    /// Lists the groups of all brokers. `then` also receives the brokers' failures.
    func groups(in cluster: SourceCluster, then: @escaping ([SourceGroup], [LinkFinding]) -> Void) {
        let addresses = cluster.addresses
        gather(addresses) { [self] address, done in
            send(ListGroupsRequest(), to: address, then: done)
        } then: { (results: [Result<ListGroupsResponse, LinkFinding>]) in
            var groups: [SourceGroup] = []
            var failures: [LinkFinding] = []
            for (address, result) in zip(addresses, results) {
                switch result {
                case .failure(let failure): failures.append(failure)
                case .success(let response) where response.errorCode != 0:
                    failures.append(
                        LinkFinding(KafkaError(code: response.errorCode), "", "ListGroups"))
                case .success(let response):
                    groups += response.groups.map { SourceGroup($0, at: address) }
                }
            }
            then(groups, failures)
        }
    }

    /// Runs a request for batches of groups that have the same coordinator and protocol. `request`
    /// and `then` pass one result for each of their groups, in order.
    func inBatches<Value>(
        _ groups: [SourceGroup], of size: Int,
        then: @escaping ([Result<Value, LinkFinding>]) -> Void,
        _ request:
            @escaping ([SourceGroup], HostPort, @escaping ([Result<Value, LinkFinding>]) -> Void) ->
            Void
    ) {
        var results = groups.map { group -> Result<Value, LinkFinding> in
            .failure(LinkFinding(.coordinatorNotAvailable, group.id, "FindCoordinator"))
        }
        let kinds = Dictionary(grouping: groups.indices) {
            [groups[$0].coordinator?.description ?? "", groups[$0].protocolName.rawValue]
        }
        let batches = kinds.values.flatMap { $0.chunks(of: size) }.sorted { $0[0] < $1[0] }
        gather(batches, limit: 8) { (batch, done: @escaping (()) -> Void) in
            guard let address = groups[batch[0]].coordinator else { return done(()) }
            request(batch.map { groups[$0] }, address) { found in
                for (index, result) in zip(batch, found) { results[index] = result }
                done(())
            }
        } then: { _ in
            then(results)
        }
    }

    /// Returns each group's entry of a response, whose order the source may choose.
    static func entries<Entry>(
        of groups: [String], in response: Result<[Entry], LinkFinding>, _ id: (Entry) -> String
    ) -> [Result<Entry, LinkFinding>] {
        let found = response.map { all in Dictionary(all.map { (UTF8Key(id($0)), $0) }) { $1 } }
        return groups.map { group in
            found.flatMap { entries in
                if let entry = entries[UTF8Key(group)] { return .success(entry) }
                return .failure(LinkFinding(.unavailable, group, "The source's response omits it."))
            }
        }
    }

    /// Looks up the coordinator of a group that no broker has listed.
    func find(group: String, then: @escaping Then<SourceGroup>) {
        send(FindCoordinatorRequest(key: group), versions: 1...3) { result in
            then(
                result.flatMap { response in
                    guard response.errorCode == 0, 1...65535 ~= response.port else {
                        let error = KafkaError(code: response.errorCode)
                        return .failure(LinkFinding(error, group, "FindCoordinator"))
                    }
                    let address = HostPort(host: response.host, port: Int(response.port))
                    return .success(SourceGroup(id: group, coordinator: address))
                })
        }
    }
}
