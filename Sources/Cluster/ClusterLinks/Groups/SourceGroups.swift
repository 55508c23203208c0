import KafkaCoordinators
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

    /// Requests a group's offsets in some topics.
    ///
    /// - Parameter stable: the partitions in which an open transaction with offsets makes the
    ///   request fail. Unless they are named, a group's first offset there goes unnoticed.
    func offsets(
        of group: SourceGroup, in topics: Set<String>,
        stable: [OffsetFetchRequest.OffsetFetchRequestTopic]?,
        then: @escaping Then<[CopiedOffset]>
    ) {
        guard let coordinator = group.coordinator else {
            return find(group) { [self] in
                switch $0 {
                case .success(let found):
                    offsets(of: found, in: topics, stable: stable, then: then)
                case .failure(let failure): then(.failure(failure))
                }
            }
        }
        func finish(_ api: String, _ result: Result<(Int16, [(Int16, CopiedOffset)]), LinkFinding>)
        {
            then(
                result.flatMap { code, all in
                    let own = all.filter { topics.contains($0.1.partition.topic) }
                    let error = KafkaError(code: ([code] + own.map(\.0)).first { $0 != 0 } ?? 0)
                    guard error == .none else { return .failure(LinkFinding(error, group.id, api)) }
                    return .success(own.map(\.1).filter { $0.offset >= 0 })
                })
        }
        if group.isShareGroup {
            let request = DescribeShareGroupOffsetsRequest(groups: [
                .init(groupID: group.id, topics: nil)
            ])
            return send(request, to: coordinator) {
                finish("DescribeShareGroupOffsets", $0.map { Self.offsets(in: $0, of: group.id) })
            }
        }
        let request = OffsetFetchRequest(
            groupID: group.id, topics: stable, requireStable: stable != nil)
        send(request, versions: 7...7, to: coordinator) {
            finish("OffsetFetch", $0.map { Self.offsets(in: $0, of: group.id) })
        }
    }

    private func find(_ group: SourceGroup, then: @escaping Then<SourceGroup>) {
        send(FindCoordinatorRequest(key: group.id), versions: 1...3) { result in
            then(
                result.flatMap { response in
                    guard response.errorCode == 0, 1...65535 ~= response.port else {
                        let error = KafkaError(code: response.errorCode)
                        return .failure(LinkFinding(error, group.id, "FindCoordinator"))
                    }
                    let address = HostPort(host: response.host, port: Int(response.port))
                    return .success(SourceGroup(id: group.id, coordinator: address))
                })
        }
    }

    private static func offsets(
        in response: OffsetFetchResponse, of group: String
    ) -> (Int16, [(Int16, CopiedOffset)]) {
        var found: [(Int16, CopiedOffset)] = []
        for topic in response.topics {
            for entry in topic.partitions {
                let offset = CopiedOffset(
                    group: group,
                    partition: TopicPartition(topic: topic.name, partition: entry.partitionIndex),
                    offset: entry.committedOffset, leaderEpoch: entry.committedLeaderEpoch,
                    metadata: entry.metadata ?? "")
                found.append((entry.errorCode, offset))
            }
        }
        return (response.errorCode, found)
    }

    private static func offsets(
        in response: DescribeShareGroupOffsetsResponse, of group: String
    ) -> (Int16, [(Int16, CopiedOffset)]) {
        var found: [(Int16, CopiedOffset)] = []
        for topic in response.groups.first?.topics ?? [] {
            for entry in topic.partitions {
                let name = TopicPartition(topic: topic.topicName, partition: entry.partitionIndex)
                let offset = CopiedOffset(group: group, partition: name, offset: entry.startOffset)
                found.append((entry.errorCode, offset))
            }
        }
        return (response.groups.first?.errorCode ?? -1, found)
    }
}
