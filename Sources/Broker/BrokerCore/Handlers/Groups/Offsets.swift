import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import PartitionCells

extension API {
    static let offsetCommit = API(
        OffsetCommitRequest.self, needs: .named((.read, .group), (.read, .topic))
    ) { GroupOffsetsHandler(loop: $0).offsetCommit($1, $2) }
    static let offsetFetch = API(
        OffsetFetchRequest.self, needs: .named((.describe, .group), (.describe, .topic))
    ) { GroupOffsetsHandler(loop: $0).offsetFetch($1, $2) }
    static let offsetDelete = API(
        OffsetDeleteRequest.self, needs: .named((.delete, .group), (.read, .topic))
    ) { GroupOffsetsHandler(loop: $0).offsetDelete($1, $2) }
}

/// OffsetCommit, OffsetFetch and OffsetDelete (keys 8, 9 and 47).
private struct GroupOffsetsHandler {
    unowned let loop: any CoordinatorServices

    func offsetCommit(_ request: OffsetCommitRequest, _ context: RequestContext) {
        let version = context.apiVersion
        let shard = loop.groupShard(of: request.groupID, for: .read, context)
        let created = request.generationIDOrMemberEpoch < 0 ? request.groupID : nil
        loop.coordinate(shard, creating: created, context) {
            request.refusal($0, version: version)
        } _: { [permits = loop.view.access(of: context)] machine, caller, now in
            machine.commitOffsets(request, version: version, caller, now) {
                permits(.read, .topic, $0, true)
            }
        }
    }

    /// Handles one group up to version 7, and any number of groups in later versions.
    func offsetFetch(_ request: OffsetFetchRequest, _ context: RequestContext) {
        let version = context.apiVersion
        let groups = version >= 8 ? request.groups : [request.onlyGroup]
        let permits = loop.view.access(of: context)
        loop.gather(groups, context) { group in
            // Brokers read the tables' offsets for retention, and may have no other ACL (ADR 87).
            let isPeer =
                group.groupID == TableOffsetQuery.group
                && loop.view.allows(.clusterAction, context, auditsDenial: false)
            let local = isPeer ? loop.view.groupShard(of: group.groupID) : nil
            return GatheredPart<GroupMachine>(
                cell: local.map { .success($0) }
                    ?? loop.groupShard(of: group.groupID, for: .describe, context)
            ) {
                OffsetFetchResponse(groups: [group.refusal($0)])
            } operation: { machine, caller, _ in
                if request.requireStable { machine.confirmLeadership(for: group.groupID) }
                machine.fetchOffsets(
                    group, requireStable: request.requireStable, version: version, caller
                ) {
                    isPeer || permits(.describe, .topic, $0, group.topics != nil)
                }
            }
        } merge: { parts, _ in
            let found = parts.flatMap { ($0 as? OffsetFetchResponse)?.groups ?? [] }
            guard version < 8, let only = found.first else {
                return OffsetFetchResponse(groups: found)
            }
            return request.makeResponse(of: only, version: version)
        }
    }

    func offsetDelete(_ request: OffsetDeleteRequest, _ context: RequestContext) {
        guard !request.groupID.isEmpty else {
            return loop.respond(
                OffsetDeleteResponse(errorCode: KafkaError.invalidGroupID.rawValue), to: context)
        }
        let shard = loop.groupShard(of: request.groupID, for: .delete, context)
        let isReadable = request.topics.contains { loop.allows(.read, .topic, $0.name, context) }
        if case .success = shard, !isReadable, !request.topics.isEmpty {
            let error = KafkaError.topicAuthorizationFailed.rawValue
            let topics = request.topics.map { topic in
                OffsetDeleteResponse.OffsetDeleteResponseTopic(
                    name: topic.name,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0.partitionIndex, errorCode: error)
                    })
            }
            return loop.respond(OffsetDeleteResponse(topics: topics), to: context)
        }
        loop.coordinate(shard, context) {
            OffsetDeleteResponse(errorCode: $0.rawValue)
        } _: { [permits = loop.view.access(of: context)] machine, caller, _ in
            machine.deleteOffsets(request, caller) { permits(.read, .topic, $0, true) }
        }
    }
}

extension OffsetFetchRequest {
    /// The single group of a request before version 8, in the form of later versions.
    fileprivate var onlyGroup: OffsetFetchRequestGroup {
        OffsetFetchRequestGroup(
            groupID: groupID,
            topics: topics?.map {
                .init(name: $0.name, partitionIndexes: $0.partitionIndexes)
            })
    }

    /// Converts one group's result to a response before version 8. Version 1 has only per-partition
    /// errors.
    fileprivate func makeResponse(
        of group: OffsetFetchResponse.OffsetFetchResponseGroup, version: Int16
    ) -> OffsetFetchResponse {
        if version < 2, group.errorCode != 0 {
            return OffsetFetchResponse(
                topics: (topics ?? []).map { topic in
                    .init(
                        name: topic.name,
                        partitions: topic.partitionIndexes.map {
                            .init(
                                partitionIndex: $0, committedOffset: -1,
                                errorCode: group.errorCode)
                        })
                })
        }
        return OffsetFetchResponse(
            topics: group.topics.map { topic in
                .init(
                    name: topic.name,
                    partitions: topic.partitions.map {
                        .init(
                            partitionIndex: $0.partitionIndex,
                            committedOffset: $0.committedOffset,
                            committedLeaderEpoch: $0.committedLeaderEpoch, metadata: $0.metadata,
                            errorCode: $0.errorCode)
                    })
            }, errorCode: group.errorCode)
    }
}
