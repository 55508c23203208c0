import ClientCore
import KafkaText
import KafkaWire
import MartletClient
import RESTCore

/// The v3 endpoints for consumer groups.
extension RESTService {
    func group(_ operation: GroupOperation, _ call: Call) async throws -> RESTResponse {
        let resources = try await resources(call)
        let admin = try call.admin()
        guard operation != .list else {
            let ids = try await admin.listGroups().filter(\.isConsumerGroup).map(\.id)
            let groups = await admin.describeGroups(exactIDs: ids)
            // Omit groups that were deleted meanwhile, or that the user may not describe.
            let replies = ids.compactMap { id -> JSONValue? in
                guard case .success(let group)? = groups[id] else { return nil }
                return group.reply(resources)
            }
            return RESTResponse(resources.list("KafkaConsumerGroup", ["consumer-groups"], replies))
        }
        let id = call.request.name("consumer_group_id")
        guard let group = try await admin.describeGroups([id])[id]?.get(),
            group.state.lowercased() != "dead"
        else {
            throw RESTError(404, 40405, "Consumer group \(id) not found")
        }
        switch operation {
        case .list: preconditionFailure("listing groups is handled earlier")
        case .describe: return RESTResponse(group.reply(resources))
        case .consumers:
            return RESTResponse(
                resources.list(
                    "KafkaConsumer", ["consumer-groups", id, "consumers"],
                    group.members.map { resources.consumer($0.fields, in: id) }))
        case .consumer:
            return RESTResponse(resources.consumer(try group.member(call).fields, in: id))
        case .assignments, .assignment:
            return try assignments(operation, try group.member(call), call, resources)
        case .lagSummary, .lags, .lag:
            return try await lags(operation, group, call, resources, admin)
        }
    }

    private func assignments(
        _ operation: GroupOperation, _ member: GroupDescription.Member, _ call: Call,
        _ resources: Resources
    ) throws(RESTError) -> RESTResponse {
        let group = call.request.name("consumer_group_id")
        func reply(_ id: TopicPartition) -> JSONValue {
            resources.assignment(id.topic, id.partition, to: member.id, in: group)
        }
        guard operation == .assignment else {
            return RESTResponse(
                resources.list(
                    "KafkaConsumerAssignment",
                    ["consumer-groups", group, "consumers", member.id, "assignments"],
                    member.assignment.map(reply)))
        }
        let id = call.partition
        guard member.assignment.contains(id) else {
            throw RESTError(404, "Partition \(id) is not assigned to consumer \(member.id)")
        }
        return RESTResponse(reply(id))
    }

    private func lags(
        _ operation: GroupOperation, _ group: GroupDescription, _ call: Call,
        _ resources: Resources, _ admin: Admin
    ) async throws -> RESTResponse {
        let committed = try await admin.listGroupOffsets(group.id)
        let specs = committed.mapValues { _ in OffsetSpec.latest }
        let ends = specs.isEmpty ? [:] : try await admin.listOffsets(specs)
        let lags = committed.sorted { $0.key < $1.key }.compactMap { id, offset -> GroupLag? in
            // A deleted topic has no end offset, and therefore no lag.
            guard case .success(let end)? = ends[id], let end = end.offset else { return nil }
            return GroupLag(
                id.topic, id.partition, currentOffset: offset.offset.rawValue,
                endOffset: end.rawValue,
                member: group.members.first { $0.assignment.contains(id) }?.fields)
        }
        switch operation {
        case .lagSummary:
            guard let summary = resources.lagSummary(lags, of: group.id) else {
                throw RESTError(
                    404, "Group \(group.id) has no committed offsets, so its lag is unknown")
            }
            return RESTResponse(summary)
        case .lag:
            let id = call.partition
            guard
                let lag = lags.first(where: { $0.topic == id.topic && $0.partition == id.partition }
                )
            else {
                throw RESTError(404, "Group \(group.id) has no committed offset for \(id)")
            }
            return RESTResponse(resources.lag(lag, in: group.id))
        default:
            return RESTResponse(
                resources.list(
                    "KafkaConsumerLag", ["consumer-groups", group.id, "lags"],
                    lags.map { resources.lag($0, in: group.id) }))
        }
    }
}

extension RESTService.Call {
    fileprivate var partition: TopicPartition {
        TopicPartition(topic: request.name("topic_name"), partition: request.id("partition_id"))
    }
}

extension GroupListing {
    /// Whether this is a consumer group. Connect workers and other clients also form groups.
    fileprivate var isConsumerGroup: Bool {
        (protocolType.isEmpty || protocolType == "consumer")
            && !["share", "streams"].contains(type.lowercased())
    }
}

extension GroupDescription {
    fileprivate func reply(_ resources: Resources) -> JSONValue {
        resources.group(
            id, isSimple: protocolType.isEmpty, assignor: assignor, state: state, type: type,
            isMixed: type == "Consumer" && members.contains { $0.isClassic == true },
            coordinator: coordinator.rawValue)
    }

    /// Returns the group member named in the request's path. Throws 404 if there is none.
    fileprivate func member(_ call: RESTService.Call) throws(RESTError) -> Member {
        let name = call.request.name("consumer_id")
        guard let member = members.first(where: { $0.id.hasSameBytes(as: name) }) else {
            throw RESTError(404, "Consumer \(name) not found in group \(id)")
        }
        return member
    }
}

extension GroupDescription.Member {
    fileprivate var fields: ConsumerMember {
        ConsumerMember(id, instanceID: instanceID, clientID: clientID)
    }
}
