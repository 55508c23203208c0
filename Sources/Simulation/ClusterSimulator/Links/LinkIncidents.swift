import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import NodeStatus
import RemoteLog

/// The incidents of a `--links` world. Each starts and ends with a link that copies.
extension LinkSimulation {
    private var events: PartitionKey { LinkPlan.events }

    /// Runs one of `LinkCase.incidents`.
    func perform(_ incident: LinkCase) throws {
        switch incident {
        case .diverged: try electUncleanly()
        case .damage: try damageCopy()
        case .restored: try restoreCopy()
        case .reassigned: try reassignReplicas()
        case .expired: try expireUncopiedRecords()
        case .missedTombstone: try missTombstone()
        case .raisedStart: try raiseLogStart()
        case .recreated: try recreateTopic()
        case .clash: try createClashingTopic()
        case .otherCluster: try replaceSource()
        case .grown: try growTopic()
        case .rejectedWrites: try writeToCopy()
        case .activeGroup: try joinCopiedGroup()
        case .shareGroup: try copyShareGroup()
        case .oldOffsets: try outliveOffsetRetention()
        case .acls: try changeACLs()
        case .bothLeaders: try crashLeaders()
        case .cancelled: try cancelPromotion()
        default: preconditionFailure("\(incident) is not an incident")
        }
    }

    func require(_ condition: Bool, _ failure: String) throws {
        if !condition { throw LinkOperator.Violation(text: failure) }
    }

    /// Runs `body` while no broker of B copies.
    private func paused(_ body: () throws -> Void) throws {
        try catchUp(b, with: a)
        try admin.alter(nil, [("paused", "true")], at: b)
        try admin.expect("B does not pause") {
            b.brokers.allSatisfy { node in
                node.process?.view.image.configs[.allBrokers]["martlet.link.link.paused"] == "true"
            }
        }
        // A fetch may still be in flight.
        try admin.run(ms: 700...700)
        try body()
        try admin.alter(nil, [("paused", "false")], at: b)
    }

    /// Waits for a stop, and resolves it. The samples of the logs show that nothing is cut before.
    private func resolve(
        _ kind: LinkFinding.Kind, of topic: String, by action: LinkCommand.Action
    ) throws {
        try admin.awaitFinding(kind, at: b)
        try admin.command(action, [topic], at: b)
        try awaitCopying([topic], at: b)
        try catchUp(b, with: a)
    }

    // MARK: The source's past

    /// Replaces the empty log of A's only node with messages in formats 0 and 1.
    func writeLegacyMessages() throws {
        let node = a.brokers[0]
        let path = "/data/\(events)/00000000000000000000.log"
        try admin.expect("A does not create its log") { node.holds(path) }
        node.kill()
        func bigEndian(_ value: Int64, bytes: Int) -> [UInt8] {
            (0..<bytes).reversed().map { UInt8(truncatingIfNeeded: value >> ($0 * 8)) }
        }
        var bytes: [UInt8] = []
        for offset in 0..<draws.draw(1...6) {
            var message: [UInt8] = [offset < 2 ? 0 : 1, 0]
            if offset >= 2 { message += bigEndian(a.world.wallMs, bytes: 8) }
            message += [255, 255, 255, 255, 0, 0, 0, 1, UInt8(offset)]
            bytes += bigEndian(offset, bytes: 8) + bigEndian(Int64(message.count + 4), bytes: 4)
            // Safe because `UInt8` has no padding.
            let checksum = unsafe CRC32.checksum(message.span.bytes)
            bytes += bigEndian(Int64(checksum), bytes: 4) + message
        }
        try node.disk.overwrite(path, at: 0, with: bytes)
        node.start()
    }

    /// Gives both clusters a schema topic. The link may take over B's only if it is empty.
    func createSchemas() throws {
        let key = PartitionKey(topic: "_schemas", partition: 0)
        for site in [a, b] { try admin.create(key.topic, at: site) }
        try admin.write([[1]], to: key, at: a)
        if draws.chance(50) {
            topics.append(key.topic)
        } else {
            try admin.write([[2]], to: key, at: b)
        }
    }

    /// Deletes records of `events` at A. The copies that follow A's retention may do the same.
    func deleteRecords(before offset: Int64) throws {
        try admin.expect("A does not commit offset \(offset)") { a.end(of: events) >= offset }
        guard offset > a.deletable[events] ?? 0 else { return }
        admin.note("deletes the records before \(offset)", at: a)
        a.deletable[events] = offset
        if !plan.has(.ownRetention), b.states[events.topic]?.phase != .promoted {
            b.deletable[events] = offset
        }
        try call(deletion(before: offset), at: a, accepted: .none)
    }

    private func deletion(before offset: Int64) -> DeleteRecordsRequest {
        DeleteRecordsRequest(
            topics: [.init(name: events.topic, partitions: [.init(offset: offset)])],
            timeoutMs: 1500)
    }

    private func call(
        _ request: DeleteRecordsRequest, at site: LinkSite, accepted: KafkaError
    ) throws {
        try admin.call(request, version: 2, at: site, to: .leader(events), accepted: [accepted]) {
            $0.topics.first?.partitions.first?.errorCode
        }
    }

    // MARK: Stops

    /// Elects a replica of A that lacks records which B has copied.
    private func electUncleanly() throws {
        try admin.stopWriters(at: a)
        try admin.expect("A does not settle") {
            a.world.checker.obstacle == nil
                && a.read(events, on: a.leader(of: events)) { $0.isAgreed(byAll: true) } == true
                && a.leader(of: events)?.id != plan.topologies[0].controllers[0]
        }
        guard let leader = a.leader(of: events) else { return }
        let follower = plan.topologies[0].controllers[0]
        a.world.network.setRule(
            .refuse, from: follower, to: leader.id, port: NodeProcess.brokerPort)
        let lost = a.end(of: events)
        let last = try admin.write([[1], [2]], to: events, at: a)
        try admin.expect("A does not commit") { a.end(of: events) > last }
        admin.startFaults(at: b)
        try catchUp(b, with: a)
        try admin.expect("B copies nothing") { b.logs[events]?.batches.isEmpty == false }
        leader.kill()
        a.logs[events]?.batches.removeAll { $0.header.baseOffset.rawValue >= lost }
        a.logs[events]?.end = lost
        let request = ElectLeadersRequest(
            electionType: 1, topicPartitions: [.init(topic: events.topic, partitions: [0])],
            timeoutMs: 1000)
        try admin.expect("A keeps its dead leader") { a.leader(of: events) !== leader }
        try admin.call(request, version: 2, at: a, accepted: [.none, .electionNotNeeded]) {
            $0.replicaElectionResults.first?.partitionResult.first?.errorCode
        }
        a.world.network.heal()
        leader.start()
        admin.startWriters(at: a)
        try resolve(.diverged, of: events.topic, by: .truncate)
    }

    private func expireUncopiedRecords() throws {
        try admin.write([[0]], to: events, at: a)
        try admin.expect("B copies nothing") { b.logs[events]?.batches.isEmpty == false }
        // A first copy would continue after the expired records.
        let last = Offset(try admin.write([[0]], to: events, at: a))
        try admin.expect("B does not complete its first copy") {
            b.logs[events]?.batches.last.map { $0.header.lastOffset >= last } == true
        }
        let kept = b.deletable[events]
        try paused {
            // A delayed fetch could still get the records.
            let faulty = admin.heal()
            try admin.run(ms: 700...700)
            try deleteRecords(before: try admin.write([[1], [2], [3]], to: events, at: a) + 2)
            b.deletable[events] = kept
            faulty.forEach(admin.startFaults)
        }
        try admin.awaitFinding(.expired, at: b)
        b.deletable[events] = plan.has(.ownRetention) ? kept : a.deletable[events]
        audit.latestStarts[b.name + "\(events)"] = a.deletable[events]
        try resolve(.expired, of: events.topic, by: .truncate)
    }

    private func missTombstone() throws {
        let key = LinkPlan.keyed
        let name = "delete.retention.ms"
        func setRetention(_ ms: String) throws {
            try admin.alter(key.topic, [(name, ms)], at: a)
            try admin.expect("B does not copy \(name)") {
                b.image.configs[.topic(key.topic)][name] == ms
            }
        }
        let offset = try admin.write([[1]], key: "gone", to: key, at: a)
        try admin.expect("B does not copy the key") { b.end(of: key) > offset }
        try setRetention("500")
        try admin.alter(nil, [("paused", "true")], at: b)
        try admin.run(ms: 700...700)
        let tombstone = try admin.write([nil], key: "gone", to: key, at: a)
        try admin.expect("A keeps the tombstone", everyMs: 300) {
            try admin.write([Array(repeating: 0, count: 300)], key: "filler", to: key, at: a)
            let batches = a.read(key, on: a.brokers[0]) {
                LinkSite.batches(of: $0.log, upTo: $0.highWatermark)
            }
            return batches??.flatMap(\.records).contains { $0.key == Array("gone".utf8) } == false
        }
        try admin.alter(nil, [("paused", "false")], at: b)
        // A broker that has not seen the pause copies the tombstone in time.
        try admin.awaitStatus(at: b, "B neither stops nor copies the tombstone") { statuses in
            statuses.flatMap(\.partitions).contains { $0.problem?.kind == .compacted }
                || b.logs[key]?.batches.flatMap(\.records).map(\.offset).contains(Offset(tombstone))
                    == true
        }
        try setRetention("86400001")
        try admin.command(.recopy, [key.topic], at: b)
        try awaitPhase(.copying, of: [key.topic], at: b)
    }

    /// Lets a cluster with the same topic respond at A's addresses for a while.
    private func replaceSource() throws {
        guard !plan.has(.chain) else { return }
        let other = try third()
        try admin.create(events.topic, at: other)
        try admin.write(Array(repeating: [9], count: 60), to: events, at: other)
        b.world.source = other.world
        b.brokers.forEach { a.world.network.reset(from: $0.remoteHost) }
        try admin.awaitFinding(.clusterChanged, at: b)
        b.world.source = a.world
        b.brokers.forEach { other.world.network.reset(from: $0.remoteHost) }
    }

    // MARK: Changes that follow

    private func raiseLogStart() throws {
        try admin.write([[1], [2]], to: events, at: a)
        try catchUp(b, with: a)
        let offset = b.end(of: events) - draws.draw(0...3)
        try deleteRecords(before: offset)
        guard !plan.has(.ownRetention) else { return }
        try admin.expect("B does not follow the log start offset \(offset)") {
            b.read(events, on: b.leader(of: events)) { $0.log.logStartOffset.rawValue >= offset }
                == true
        }
    }

    private func growTopic() throws {
        let count = Int32(a.image.topics[events.topic]?.partitions.count ?? 0) + 1
        try addPartitions(upTo: count, at: a, accepted: [.none, .invalidPartitions])
        try admin.alter(events.topic, [("max.message.bytes", "555555")], at: a)
        try admin.expect("B does not copy the partition and the config") {
            b.image.topics[events.topic]?.partitions.count == Int(count)
                && b.image.configs[.topic(events.topic)]["max.message.bytes"] == "555555"
        }
    }

    private func addPartitions(upTo count: Int32, at site: LinkSite, accepted: [KafkaError]) throws
    {
        let request = CreatePartitionsRequest(
            topics: [.init(name: events.topic, count: count, assignments: nil)], timeoutMs: 1500)
        try admin.call(request, version: 3, at: site, accepted: accepted) {
            $0.results.first?.errorCode
        }
    }

    private func changeACLs() throws {
        func add(_ user: String, at site: LinkSite) throws {
            let rule = CreateAclsRequest.AclCreation(
                resourceType: 5, resourceName: "other", principal: "User:\(user)", host: "*",
                operation: 4, permissionType: 3)
            try admin.call(CreateAclsRequest(creations: [rule]), version: 3, at: site) {
                $0.results.first?.errorCode
            }
        }
        func expect(_ users: [String]) throws {
            try admin.expect("B's ACLs are not those of \(users)") {
                let acls = b.image.security.acls
                return acls.sortedKeys.compactMap { acls[$0]?.principal }.sorted()
                    == users.map { "User:\($0)" }
            }
        }
        try add("local", at: b)
        for user in ["kept", "removed"] { try add(user, at: a) }
        try expect(["kept", "local", "removed"])
        let filter = DeleteAclsRequest.DeleteAclsFilter(
            resourceTypeFilter: 5, resourceNameFilter: nil, principalFilter: "User:removed",
            hostFilter: nil, operation: 1, permissionType: 1)
        try admin.call(DeleteAclsRequest(filters: [filter]), version: 3, at: a) {
            $0.filterResults.first?.errorCode
        }
        try expect(["kept", "local"])
    }

    // MARK: Clients of the copy

    /// Writes to the copy, and ends a local transaction that includes it.
    private func writeToCopy() throws {
        try admin.write([[0]], to: events, at: b, accepted: [.policyViolation])
        try call(deletion(before: 0), at: b, accepted: .policyViolation)
        try addPartitions(upTo: 9, at: b, accepted: [.policyViolation])
        let name = "local"
        let coordinator = SimulatedClient.Destination.transaction("local")
        func initialize() throws -> InitProducerIDResponse {
            let request = InitProducerIDRequest(transactionalID: name, transactionTimeoutMs: 60_000)
            return try admin.call(request, version: 4, at: b, to: coordinator) { $0.errorCode }
                .message
        }
        let producer = try initialize()
        let request = AddPartitionsToTxnRequest(
            v3AndBelowTransactionalID: name, v3AndBelowProducerID: producer.producerID,
            v3AndBelowProducerEpoch: producer.producerEpoch,
            v3AndBelowTopics: [.init(name: events.topic, partitions: [0])])
        try admin.call(
            request, version: 3, at: b, to: coordinator, accepted: [.none, .producerFenced]
        ) { $0.resultsByTopicV3AndBelow.first?.resultsByPartition.first?.partitionErrorCode }
        // This succeeds only once the transaction's markers are acknowledged.
        _ = try initialize()
    }

    private func joinCopiedGroup() throws {
        let request = ConsumerGroupHeartbeatRequest(
            groupID: "active", memberID: "member", rebalanceTimeoutMs: 30_000,
            subscribedTopicNames: [events.topic], topicPartitions: [])
        try admin.call(request, version: 1, at: b, to: .group("active")) { $0.errorCode }
        b.consumers["active"] = LinkSite.Presence(startedNs: admin.scheduler.now)
        try admin.commit(0, of: "active", at: a)
        try admin.awaitStatus(at: b, "no broker reports the group") { statuses in
            statuses.flatMap(\.findings).contains { $0.subject == "active" && $0.kind == .conflict }
        }
        let offset = try admin.offset(of: "active", at: b).committedOffset
        try require(offset == -1, "a group with members has got the offset \(offset)")
    }

    private func copyShareGroup() throws {
        try admin.startShareGroup("queue", at: a)
        let expected = a.shareOffsets["queue"] ?? 0
        try admin.expect("B does not copy the start offset \(expected)", everyMs: 300) {
            try GroupAudit(admin: admin, site: b, source: a).copies(of: expected)
                ~= admin.shareOffset(of: "queue", at: b)
        }
    }

    private func outliveOffsetRetention() throws {
        try admin.commit(0, of: "idle", at: a)
        try admin.expect("B does not copy an offset", everyMs: 300) {
            try admin.offset(of: "idle", at: b).committedOffset >= 0
        }
        try admin.stopWriters(at: a)
        try paused {
            let faulty = admin.heal()
            try admin.run(ms: 62_000...62_000)
            try require(
                try admin.offset(of: "idle", at: b).committedOffset >= 0,
                "a copied offset has expired")
            faulty.forEach(admin.startFaults)
        }
        admin.startWriters(at: a)
    }

    // MARK: Faults

    private func damageCopy() throws {
        try admin.expect("B does not fill a segment") {
            b.end(of: events) > (b.logs[events]?.start ?? 0) + 15 && b.world.checker.obstacle == nil
        }
        let faulty = admin.heal()
        guard let node = draws.pick(b.brokers),
            let batch = ReplicaFiles("\(events)", on: node).batches.dropFirst().first
        else { return }
        b.world.fault("batch \(batch.offset) on \(node.name) is damaged")
        b.world.damagedNodes.insert(node.id)
        ReplicaFiles("\(events)", on: node).flip(batch)
        try admin.expect("the damaged copy is not repaired", everyMs: 300) {
            ReplicaFiles("\(events)", on: node).batches.allSatisfy { $0.decoded != nil }
                && b.read(events, on: node) { $0.log.hasDamage } == false
                && b.world.checker.obstacle == nil
        }
        faulty.forEach(admin.startFaults)
    }

    /// Restores B's backup as C, whose link must wait for the operator and then continue the copy.
    private func restoreCopy() throws {
        let store = MemoryStore()
        var random = SplitMix64(seed: draws.next())
        try admin.expect("B's store has no backup of the copy", everyMs: 400) {
            store.objects = b.world.store?.memory.objects ?? [:]
            // The preview fails until the cluster has claimed the store.
            let plan = try? b.brokers[0].restorer(store).previewPlan(using: &random).stored.plan
            guard let topic = plan?.topics.first(where: { $0.name == events.topic }),
                let offsets = topic.partitions[0].source?.offsets
            else { return false }
            // The operator has set this config once the link had found its topics.
            return topic.configs["file.delete.delay.ms"] == "300" && !offsets.isEmpty
                && b.end(of: events) >= offsets.upperBound.rawValue
        }
        let c = try third { c in
            guard let own = c.world.store?.memory else { preconditionFailure("C has a store") }
            own.objects = store.objects
            let stored = try c.brokers[0].restorer(own).createPlan(using: &random)
            try c.brokers[0].restore(stored, from: own)
            c.world.source = a.world
            for key in b.partitions where key.topic == events.topic {
                c.former[key] = b.logs[key]?.batches
                audit.latestStarts[c.name + "\(key)"] = audit.latestStarts[b.name + "\(key)"]
            }
        }
        try admin.write([[0]], to: events, at: c, accepted: [.policyViolation])
        try admin.run(ms: 600...600)
        try require(c.world.remoteNetworks.isEmpty, "a restored link has contacted its source")
        admin.startFaults(at: c)
        try admin.alter(nil, [("paused", "false")], at: c)
        try catchUp(c, with: a)
        try admin.command(.failover, at: c, isFinal: true)
        try awaitPromotion(of: c, from: a, isOrderly: false)
    }

    /// Removes a leader from the replicas and adds it again, so that it starts without a log.
    private func reassignReplicas() throws {
        // A new replica of a tiered source could not cut its log in a reversal.
        let site = a.brokers.count > 1 && a.world.store == nil && draws.chance(30) ? a : b
        let all = site.partition(events)?.replicas ?? []
        let moved = site.leader(of: events)?.id ?? all[0]
        let others = all.filter { $0 != moved }
        for replicas in [others, draws.chance(50) ? [moved] + others : others + [moved]] {
            admin.note("reassigns \(events) to \(replicas)", at: site)
            let request = AlterPartitionReassignmentsRequest(
                timeoutMs: 1500,
                topics: [.init(name: events.topic, partitions: [.init(replicas: replicas)])])
            try admin.call(request, version: 0, at: site) {
                $0.errorCode != 0 ? $0.errorCode : $0.responses.first?.partitions.first?.errorCode
            }
            // The new replica may still be catching up during the next steps.
            try admin.expect("\(site.name) does not reassign \(events) to \(replicas)") {
                site.partition(events)?.replicas.sorted() == replicas.sorted()
            }
            try admin.run(ms: 0...(replicas == others ? 600 : 0))
        }
    }

    /// Crashes both leaders, after B's next leader has fallen behind the other follower.
    private func crashLeaders() throws {
        guard let leader = b.leader(of: events) else { return admin.crash(a.leader(of: events)) }
        let next = b.partition(events)?.replicas.first { $0 != leader.id }
        let ways = next.map { [SimulatedNetwork.Way(from: leader.id, to: $0)] } ?? []
        b.world.network.block(ways)
        try admin.run(ms: 300...900)
        [leader, a.leader(of: events)].forEach(admin.crash)
        try admin.run(ms: 0...2000)
        b.world.network.unblock(ways)
    }

    /// Starts a promotion that cannot complete, and withdraws it.
    private func cancelPromotion() throws {
        try admin.alter(nil, [("promotion.quiet.ms", "3600000")], at: b)
        try admin.command(.promote, at: b)
        try admin.write([[0]], to: events, at: b, accepted: [.notEnoughReplicas])
        try admin.run(ms: 0...700)
        try admin.command(.cancel, at: b)
        try awaitPhase(.copying, of: topics, at: b)
        try admin.alter(nil, [("promotion.quiet.ms", "\(LinkPlan.quietMs)")], at: b)
    }
}
