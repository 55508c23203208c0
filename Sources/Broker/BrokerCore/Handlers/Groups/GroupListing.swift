import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    /// DESCRIBE permission on the cluster allows listing all groups.
    static let listGroups = API(
        ListGroupsRequest.self, needs: .named((.describe, .cluster), (.describe, .group))
    ) { GroupAdminHandler(loop: $0).listGroups($1, $2) }
    static let describeGroups = API(DescribeGroupsRequest.self, needs: .named((.describe, .group)))
    {
        GroupAdminHandler(loop: $0).describeGroups($1, $2)
    }
    static let deleteGroups = API(DeleteGroupsRequest.self, needs: .named((.delete, .group))) {
        GroupAdminHandler(loop: $0).deleteGroups($1, $2)
    }
}

/// ListGroups, DescribeGroups and DeleteGroups (keys 16, 15 and 42): the groups that this broker
/// coordinates, over all of its shards.
private struct GroupAdminHandler {
    unowned let loop: any ShareServices

    func listGroups(_ request: ListGroupsRequest, _ context: RequestContext) {
        let seesAll = loop.allows(
            .describe, .cluster, ACLResource.clusterName, context, auditsDenial: false)
        loop.list(\.groups, context, id: \.groupID) {
            machine, _, sweep, budget in
            machine.listGroups(request, &sweep, &budget)
        } response: { (listed: Result<[ListGroupsResponse.ListedGroup], _>, view) in
            let permits = view.access(of: context)
            return switch listed {
            case .failure(let error): ListGroupsResponse(errorCode: error.rawValue)
            case .success(let groups):
                ListGroupsResponse(
                    groups: groups.filter {
                        seesAll || permits(.describe, .group, $0.groupID, false)
                    })
            }
        }
    }

    func describeGroups(_ request: DescribeGroupsRequest, _ context: RequestContext) {
        let version = context.apiVersion
        let includesOperations = version >= 3 && request.includeAuthorizedOperations
        loop.gather(request.groups, context) { group in
            GatheredPart<GroupMachine>(cell: loop.groupShard(of: group, for: .describe, context)) {
                DescribeGroupsResponse.refusal($0, of: group)
            } operation: { machine, caller, _ in
                machine.describeGroup(group, version: version, caller)
            }
        } merge: { parts, view in
            var groups = parts.flatMap { ($0 as? DescribeGroupsResponse)?.groups ?? [] }
            if includesOperations {
                let permits = view.access(of: context)
                for index in groups.indices where groups[index].errorCode == 0 {
                    groups[index].authorizedOperations = view.operations(
                        on: .group, groups[index].groupID, context, permits)
                }
            }
            return DescribeGroupsResponse(groups: groups)
        }
    }

    func deleteGroups(_ request: DeleteGroupsRequest, _ context: RequestContext) {
        var seen: UTF8Set = []
        let groups = request.groupsNames.filter { seen.insert($0).inserted }
        loop.collect(groups, now: context.now) { group, now, done in
            prepareDeletion(of: group, context.at(now), then: done)
        } then: { (shards: [Shard], now) in
            delete(groups, in: shards, context.at(now))
        }
    }

    private typealias Shard = Result<ShardCell<GroupMachine>, KafkaError>

    /// Finds a group's shard. For a share group, first deletes its state in the share coordinators.
    private func prepareDeletion(
        of group: String, _ context: RequestContext, then: @escaping (Shard, ClockReading) -> Void
    ) {
        let shard = loop.groupShard(of: group, for: .delete, context)
        guard case .success(let cell) = shard, cell.read({ $0.isShareGroup(group) }) == true else {
            return then(shard, context.now)
        }
        loop.deleteShareState(of: group, topics: nil, in: cell, now: context.now) { result, now in
            switch result {
            case .failure(let error): then(.failure(error.code), now)
            case .success(let outcomes):
                let failed = outcomes.first { $0.code != 0 }
                then(failed.map { .failure(KafkaError(code: $0.code)) } ?? shard, now)
            }
        }
    }

    private func delete(_ groups: [String], in shards: [Shard], _ context: RequestContext) {
        loop.gather(Array(zip(groups, shards)), context) { group, shard in
            GatheredPart<GroupMachine>(cell: shard) {
                DeleteGroupsResponse.result($0, of: group)
            } operation: { machine, caller, _ in
                machine.deleteGroup(group, caller)
            }
        } merge: { parts, _ in
            DeleteGroupsResponse(
                results: parts.flatMap { ($0 as? DeleteGroupsResponse)?.results ?? [] })
        }
    }
}

/// A response to ConsumerGroupDescribe, StreamsGroupDescribe or ShareGroupDescribe.
protocol GroupDescribeResponse: KafkaMessage {
    associatedtype DescribedGroup: GroupDescribeResult
    var groups: [DescribedGroup] { get set }
    /// Returns a response with a single group, which failed with `error`.
    static func refusal(_ error: KafkaError, of groupID: String) -> Self
}

/// The description of one consumer, streams or share group.
protocol GroupDescribeResult: ResponseItem, SendableMetatype {
    var groupID: String { get }
    var authorizedOperations: Int32 { get set }
    /// The topics that the description reveals, on which the client needs DESCRIBE permission.
    var topicNames: [String] { get }
}

extension CoordinatorServices {
    /// Responds with the descriptions of groups of one type. A group with a topic that the
    /// client may not describe gets TOPIC_AUTHORIZATION_FAILED, with the message `topicDenial`.
    func describeGroups<Response: GroupDescribeResponse>(
        _ ids: [String], as _: Response.Type, _ context: RequestContext, isSupported: Bool,
        includesOperations: Bool, topicDenial: String,
        _ describe: @escaping (GroupMachine, String, Caller) -> Void
    ) {
        gather(ids, context) { [unowned self] id in
            GatheredPart<GroupMachine>(
                cell: isSupported
                    ? groupShard(of: id, for: .describe, context) : .failure(.unsupportedVersion),
                failed: { Response.refusal($0, of: id) },
                operation: { machine, caller, _ in describe(machine, id, caller) })
        } merge: { parts, view in
            let permits = view.access(of: context)
            var response = Response()
            for var group in parts.compactMap({ $0 as? Response }).flatMap({ $0.groups }) {
                if group.errorCode == 0,
                    !group.topicNames.allSatisfy({ permits(.describe, .topic, $0, true) })
                {
                    group = Response.refusal(.topicAuthorizationFailed, of: group.groupID).groups[0]
                    group.errorMessage = topicDenial
                }
                if group.errorCode == 0, includesOperations {
                    group.authorizedOperations = view.operations(
                        on: .group, group.groupID, context, permits)
                }
                response.groups.append(group)
            }
            return response
        }
    }
}
