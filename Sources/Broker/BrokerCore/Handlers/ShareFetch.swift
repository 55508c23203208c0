import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus
import SharePartitions

extension API {
    static let shareFetch = API(
        ShareFetchRequest.self, needs: .named((.read, .group), (.read, .topic))
    ) { ShareFetchHandler(loop: $0).fetch($1, $2) }

    static let shareAcknowledge = API(
        ShareAcknowledgeRequest.self, needs: .named((.read, .group), (.read, .topic))
    ) { ShareFetchHandler(loop: $0).acknowledge($1, $2) }
}

/// ShareFetch (key 78) and ShareAcknowledge (key 79), which a partition's leader serves (KIP-932).
///
/// Both first apply the request's acknowledgements, and wait until the share coordinator has
/// committed them. A fetch then acquires records. The leader checks neither group membership nor
/// assignment. Session epoch -1 closes the session after the acknowledgements; unlike in Kafka, the
/// response also waits for the write of the records that this releases.
private struct ShareFetchHandler {
    unowned let loop: BrokerLoop

    func fetch(_ request: ShareFetchRequest, _ context: RequestContext) {
        let named = request.topics.flatMap { topic in
            topic.partitions.map {
                partition -> (id: TopicIDPartition, batches: ShareCaller.Batches) in
                (
                    TopicIDPartition(topic.topicID, partition.partitionIndex),
                    partition.acknowledgementBatches.map {
                        ($0.firstOffset, $0.lastOffset, $0.acknowledgeTypes)
                    }
                )
            }
        }
        let acknowledged = named.contains { !$0.batches.isEmpty } ? named : []
        do throws(ShareError) {
            let caller = try ShareCaller(
                group: request.groupID, member: request.memberID, context, on: loop)
            try validate(request, hasAcknowledgements: !acknowledged.isEmpty)
            let step = try continueSession(request, named.map(\.id), caller)
            for id in step.removed {
                guard let cell = caller.registry.cell(caller.key.group, id) else { continue }
                ShareDriver(cell, on: loop).run(context.now) {
                    $0.leave(step.member, releasing: false, now: context.now)
                }
            }
            let fetch = PendingShareFetch(request, caller, step)
            caller.acknowledge(acknowledged, as: step.member, allowsRenewal: request.isRenewAck) {
                outcomes, now in
                guard request.shareSessionEpoch == -1 else {
                    return fetch.start(after: outcomes, now: now)
                }
                caller.closeSession(of: step.member, now: now) {
                    fetch.start(after: outcomes, now: $0)
                }
            }
        } catch {
            let response = ShareFetchResponse(
                errorCode: error.code.rawValue, errorMessage: error.message)
            guard error.code == .shareSessionLimitReached else {
                return loop.respond(response, to: context)
            }
            // Clients retry immediately, so the error waits as long as an empty fetch would.
            let delayMs = min(Int64(request.maxWaitMs), Self.maxRejectionDelayMs)
            loop.after(delayMs, now: context.now) { loop, _ in loop.respond(response, to: context) }
        }
    }

    /// The maximum delay of SHARE_SESSION_LIMIT_REACHED, in ms.
    private static let maxRejectionDelayMs: Int64 = 30_000

    private func validate(_ request: ShareFetchRequest, hasAcknowledgements: Bool)
        throws(ShareError)
    {
        let limits = [request.maxBytes, request.minBytes, request.maxRecords, request.maxWaitMs]
        guard !request.isRenewAck || limits.allSatisfy({ $0 == 0 }) else {
            throw ShareError(
                .invalidRequest,
                "MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0 if IsRenewAck is set.")
        }
        guard (0...1).contains(request.shareAcquireMode) else {
            throw ShareError(
                .invalidRequest, "Expected acquire mode 0 or 1, got \(request.shareAcquireMode).")
        }
        guard request.shareSessionEpoch != 0 || !hasAcknowledgements else {
            throw ShareError(
                .invalidRequest, "A request that opens a share session cannot acknowledge records.")
        }
    }

    private func continueSession(
        _ request: ShareFetchRequest, _ named: [TopicIDPartition], _ caller: ShareCaller
    ) throws(ShareError) -> ShareSessions.Step {
        let key = caller.key
        let registry = caller.registry
        let connection = caller.context.connection
        let entries = named.map {
            ShareSessions.Entry($0, wasKnown: loop.view.image.topics[$0.topicID] != nil)
        }
        guard request.shareSessionEpoch == 0 else {
            let forgotten = request.forgottenTopicsData.flatMap { topic in
                topic.partitions.map { TopicIDPartition(topic.topicID, $0) }
            }
            return try registry.withSessions { sessions throws(ShareError) in
                try sessions.fetch(
                    key, epoch: request.shareSessionEpoch, adding: entries, forgetting: forgotten)
            }
        }
        let index = loop.index
        let step = try registry.withSessions { sessions throws(ShareError) in
            try sessions.open(
                key, partitions: entries, loop: index, connection: connection.rawValue)
        }
        loop.shares.opened(key, on: connection) { other in
            registry.withSessions { $0.isOpen(other, loop: index, connection: connection.rawValue) }
        }
        return step
    }

    func acknowledge(_ request: ShareAcknowledgeRequest, _ context: RequestContext) {
        let named = request.topics.flatMap { topic in
            topic.partitions.map {
                partition -> (id: TopicIDPartition, batches: ShareCaller.Batches) in
                (
                    TopicIDPartition(topic.topicID, partition.partitionIndex),
                    partition.acknowledgementBatches.map {
                        ($0.firstOffset, $0.lastOffset, $0.acknowledgeTypes)
                    }
                )
            }
        }
        do throws(ShareError) {
            let caller = try ShareCaller(
                group: request.groupID, member: request.memberID, context, on: loop)
            if request.shareSessionEpoch == 0, request.memberID == RecordCommand.memberID {
                return try PendingRecordCommand(named, from: caller).start()
            }
            let member = try caller.registry.withSessions { sessions throws(ShareError) in
                try sessions.acknowledge(caller.key, epoch: request.shareSessionEpoch)
            }
            let ticket = loop.suspend(context)
            caller.acknowledge(named, as: member, allowsRenewal: request.isRenewAck) {
                outcomes, now in
                var builder = ShareResponses(caller)
                let response = builder.acknowledgeResponse(outcomes)
                guard request.shareSessionEpoch == -1 else {
                    return loop.completed(ticket, message: response, now: now)
                }
                caller.closeSession(of: member, now: now) {
                    loop.completed(ticket, message: response, now: $0)
                }
            }
        } catch {
            loop.respond(
                ShareAcknowledgeResponse(
                    errorCode: error.code.rawValue, errorMessage: error.message),
                to: context)
        }
    }
}
