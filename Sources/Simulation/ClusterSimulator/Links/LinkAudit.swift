import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus

/// Checks the copies of a `--links` world against the recorded logs and the producers' results.
final class LinkAudit {
    /// The offset by which each copy must start, by cluster and partition; 0 if it is missing.
    var latestStarts: [String: Int64] = [:]
    /// The original batches of `LinkPlan.keyed` that A may keep through a reversal. Its history
    /// starts again with its leader's log, from which compaction may have removed more than from
    /// the other replicas and from B.
    var shared: [DecodedBatch] = []
    /// The end of `LinkPlan.events` after the last promotion, with the abort markers and the
    /// records of moved producers.
    private var promotedEnd: Int64 = 0
    private let admin: LinkOperator

    init(_ admin: LinkOperator) { self.admin = admin }

    private func require(
        _ condition: Bool, at site: LinkSite, _ failure: @autoclosure () -> String
    ) throws {
        if !condition { throw LinkOperator.Violation(text: "\(site.name): \(failure())") }
    }

    /// Waits for `condition`, and explains a failure with the brokers' statuses.
    func expect(
        _ failure: @autoclosure () -> String, at site: LinkSite,
        everyMs: Int64 = LinkOperator.sampleMs, unless condition: () throws -> Bool
    ) throws {
        do {
            try admin.expect("\(site.name): \(failure())", everyMs: everyMs, unless: condition)
        } catch let error as LinkOperator.Violation where !error.text.isEmpty {
            let status = LinkOperator.describe(try admin.status(at: site))
            throw LinkOperator.Violation(text: "\(error.text): \(status)")
        }
    }

    // MARK: Promotions

    /// Checks a partition that was just promoted, before any but the moved producers write to it.
    func checkPromotion(
        of key: PartitionKey, at site: LinkSite, from source: LinkSite, isOrderly: Bool
    ) throws {
        let report = site.reports[key.topic]
        let lost = report?.uncopied.first { $0.partition == key.partition }
        let point = lost?.start ?? -1
        try require(point >= 0, at: site, "\(key): the report has no promotion point")
        try expect("\(key) does not commit the promotion point \(point)", at: site) {
            let end = site.read(key, on: site.leader(of: key)) { $0.log.logEndOffset.rawValue }
            return site.end(of: key) >= max(point, end ?? .max) && source.end(of: key) >= point
        }
        try expect("\(key): the source never had the lost offsets \(lost as Any)", at: site) {
            source.end(of: key) >= lost?.end ?? 0
        }
        if key == LinkPlan.events { promotedEnd = site.end(of: key) }
        try compare(key, at: site, with: source, upTo: point, isComplete: isOrderly)
        let batches = site.logs[key]?.batches ?? []
        let copied = batches.filter { $0.start < point }
        let own = batches.filter {
            $0.start >= point && !site.movedProducerIDs.contains($0.header.producerID.rawValue)
        }
        try require(own.allSatisfy(\.header.isControl), at: site, "\(key) has grown after \(point)")
        try require(Self.open(in: batches).isEmpty, at: site, "\(key) has an open transaction")
        let aborted = report?.aborted.filter { $0.partition == key.partition }.map(\.producerID)
        // After an alignment, a replica may still know a transaction whose records it has deleted.
        let deleted = (site.former[key] ?? []).filter {
            $0.start < min(copied.first?.start ?? point, site.deletable[key] ?? 0)
        }
        let listed = Set(aborted ?? [])
        try require(
            listed.isSuperset(of: Self.open(in: copied))
                && listed.isSubset(of: Self.open(in: deleted + copied)), at: site,
            "\(key): the report lists \(aborted ?? []), not \(Self.open(in: copied).sorted())"
        )
        // A producer that stays at the source can start a transaction after the last check.
        let early = report?.aborted.first {
            $0.partition == key.partition && $0.firstOffset < site.drainedEnds[key] ?? .max
        }
        try require(
            early == nil || !isOrderly, at: site,
            "\(key): an orderly promotion has aborted \(early as Any)")
        if aborted != [] { site.counts.count(.abortedTransaction) }
        let epochs = [site, source].map { $0.partition(key)?.leaderEpoch ?? 0 }
        try require(epochs[0] > epochs[1], at: site, "\(key) and its source have epochs \(epochs)")
        // `VerdictAudit` accounts for the records that the source has accepted later.
        let syncingNs = site.enteredNs[key.topic]?[.syncing] ?? .max
        for (_, record, atNs) in source.acknowledged.filter({ isOrderly && $0.key == key })
        where source.former[key] == nil && atNs < syncingNs {
            try require(
                record.offset.rawValue < point, at: site,
                "\(key): offset \(record.offset) is lost in an orderly promotion at \(point)")
        }
    }

    /// Checks that a copy has the source's batches below `end`, apart from compaction.
    ///
    /// - Parameter isComplete: whether the source had no later records when they were copied.
    func compare(
        _ key: PartitionKey, at site: LinkSite, with source: LinkSite, upTo end: Int64,
        isComplete: Bool
    ) throws {
        let logs = [site, source].map { ($0.logs[key]?.batches ?? []).filter { $0.start < end } }
        guard key != LinkPlan.keyed else {
            let originals = Set((logs[1] + (site.name == "A" ? shared : [])).flatMap(\.records))
            let foreign = logs[0].flatMap(\.records).first { !originals.contains($0) }
            try require(foreign == nil, at: site, "\(key): the source lacks \(foreign as Any)")
            return try require(
                !isComplete
                    || DecodedBatch.lastValues(of: logs[0]) == DecodedBatch.lastValues(of: logs[1]),
                at: site, "\(key): the last values differ from the source's")
        }
        let starts = logs.map { $0.first?.start ?? end }
        let latest = max(
            starts[1], latestStarts[site.name + "\(key)"] ?? 0, source.deletable[key] ?? 0)
        try require(
            starts[0] <= max(latest, site.deletable[key] ?? 0), at: site,
            "\(key) starts at \(starts[0]) instead of \(latest)")
        let shared = logs.map { $0.drop { $0.start < max(starts[0], starts[1]) } }
        let pair = zip(shared[0], shared[1]).first {
            $0.header != $1.header || $0.records != $1.records
        }
        try require(
            pair == nil && shared[0].count == shared[1].count, at: site,
            "\(key) differs from its source below \(end), at \(pair?.0.start ?? end)")
    }

    /// Returns the producers whose last transaction has no marker. A batch that compaction has
    /// emptied counts, because it holds back `read_committed` consumers too.
    private static func open(in batches: [DecodedBatch]) -> Set<Int64> {
        batches.reduce(into: []) { open, batch in
            let producer = batch.header.producerID.rawValue
            if batch.header.isControl {
                open.remove(producer)
            } else if batch.header.isTransactional {
                open.insert(producer)
            }
        }
    }

    /// Checks that a reversed link kept the shared records, and left no offset ahead of the log.
    ///
    /// - Parameter commits: the offsets of the old source's groups before the reversal.
    func checkReversal(
        at site: LinkSite, from source: LinkSite, commits: [String: CommitHistory]
    ) throws {
        let key = LinkPlan.events
        // A transaction or a late retry may still commit an offset.
        for group in commits.keys.sorted() where group.hasPrefix("group-") {
            try admin.expect("\(site.name): \(group) stays beyond the cut", everyMs: 500) {
                try site.commits[group] != commits[group] || commits[group]?.positions().count != 1
                    || admin.offset(of: group, at: site).committedOffset <= promotedEnd
            }
        }
        let point = source.reports[key.topic]?.uncopied.first { $0.partition == 0 }?.start ?? 0
        let starts = [site.deletable[key], source.deletable[key], source.logs[key]?.start]
        guard starts.allSatisfy({ $0 ?? 0 < point }), site.world.store == nil else { return }
        let first = site.setAside[key]?.map(\.lowerBound).min() ?? point
        try require(first >= point, at: site, "\(key) is cut at \(first) instead of \(point)")
    }

    // MARK: Final checks

    /// Waits until a cluster has recovered, and its transactions have ended.
    func awaitRest(at site: LinkSite) throws {
        var obstacle: String?
        try expect("the cluster does not settle: \(obstacle ?? "")", at: site) {
            let busy = site.partitions.first { key in
                site.read(key, on: site.leader(of: key)) {
                    $0.isAgreed(byAll: true)
                        && $0.visibleEnd(readCommitted: true) == $0.highWatermark
                        && site.end(of: key) == $0.highWatermark.rawValue
                } != true
            }
            obstacle = busy.map { "\($0) is not stable" } ?? site.world.checker.obstacle
            return obstacle == nil
        }
    }

    /// Reads a cluster as a consumer, and accounts for all records that it ever committed.
    func checkFinalState(at site: LinkSite) throws {
        try awaitRest(at: site)
        site.world.checker.compareReplicas()
        let replicas = site.partition(LinkPlan.events)?.replicas.count ?? site.brokers.count
        try require(replicas == site.brokers.count, at: site, "a broker has no replica")
        for key in site.partitions {
            let committed = site.logs[key]?.batches ?? []
            let (start, batches, visible) = try consume(key, at: site)
            let expected = Self.visible(in: committed).filter { $0.offset.rawValue >= start }
            if key == LinkPlan.keyed {
                try checkLastValues(DecodedBatch.lastValues(of: committed), at: site)
                let kept = site.name == "A" ? shared : copiedOriginals
                let later = committed.filter { $0.start > kept.last?.start ?? -1 }
                let other = Set(visible).subtracting(expected + Self.visible(in: kept + later))
                try require(
                    other.isEmpty, at: site,
                    "\(key) has other records at \(other.map(\.offset).sorted())")
            } else {
                try require(
                    batches.map(\.header)
                        == committed.map(\.header).filter { $0.nextOffset.rawValue > start }
                        && visible == expected, at: site,
                    "\(key): a consumer reads other records than those that were committed")
            }
            try account(for: key, at: site)
        }
    }

    /// A's batches of `LinkPlan.keyed` that all copies have. Successive leaders of a copy may have
    /// fetched them from replicas that had compacted more or less, and its history has one version.
    private var copiedOriginals: [DecodedBatch] {
        let key = LinkPlan.keyed
        let points = admin.sites.dropFirst().compactMap { $0.reports[key.topic]?.uncopied.first }
        let originals = shared.isEmpty ? admin.sites[0].logs[key]?.batches ?? [] : shared
        return originals.filter { batch in points.allSatisfy { batch.start < $0.start } }
    }

    private func checkLastValues(_ expected: [[UInt8]: [UInt8]], at site: LinkSite) throws {
        for node in site.brokers {
            let batches = site.read(LinkPlan.keyed, on: node) {
                LinkSite.batches(of: $0.log, upTo: $0.log.logEndOffset) ?? []
            }
            try require(
                batches.map(DecodedBatch.lastValues) ?? expected == expected, at: site,
                "\(LinkPlan.keyed) on \(node.name) has lost a value, or kept a deleted one")
        }
    }

    /// Returns a partition's start offset, its batches, and its `read_committed` records.
    private func consume(_ key: PartitionKey, at site: LinkSite) throws
        -> (start: Int64, batches: [DecodedBatch], visible: [Record])
    {
        let start = site.read(key, on: site.leader(of: key)) { $0.log.logStartOffset.rawValue } ?? 0
        // A coordinator may still write the marker of a transaction whose records were set aside.
        let end = site.end(of: key)
        var position = start
        var batches = [DecodedBatch]()
        var visible = [Record]()
        try admin.expect("\(site.name): \(key) cannot be read from \(position)", everyMs: 1) {
            guard position < end else { return true }
            let part = FetchRequest.FetchPartition(
                partition: key.partition, fetchOffset: position, partitionMaxBytes: 1 << 20)
            let request = FetchRequest(
                maxWaitMs: 500, minBytes: 1, maxBytes: 1 << 20, isolationLevel: 1,
                topics: [.init(topic: key.topic, partitions: [part])])
            let response = try admin.call(request, version: 12, at: site, to: .leader(key)) {
                $0.responses.first?.partitions.first?.errorCode
            }
            let data = response.message.responses[0].partitions[0]
            guard case .inFrame(let range) = data.records else { return false }
            batches += try DecodedBatch.all(in: Array(response.body[range]))
            let (records, next) = site.client.committedRecords(data, of: response, from: position)
            visible += records
            position = next
            return false
        }
        return (start, batches.filter { $0.start < end }, visible)
    }

    /// Returns the records that are not in a transaction, or in one with a commit marker.
    private static func visible(in batches: [DecodedBatch]) -> [Record] {
        var records = [Record]()
        var commits = [ProducerID: Bool]()
        for batch in batches.reversed() {
            let header = batch.header
            if header.isControl {
                let marker = batch.records.first.flatMap { try? TransactionMarker($0) }
                commits[header.producerID] = marker?.isCommit
            } else if !header.isTransactional || commits[header.producerID] == true {
                records += batch.records.reversed()
            }
        }
        return records.reversed()
    }

    /// Checks that each record that was ever acknowledged or committed is in the log, or was set
    /// aside and reported, unless it may be deleted.
    private func account(for key: PartitionKey, at site: LinkSite) throws {
        let batches = site.logs[key]?.batches ?? []
        let former = site.former[key] ?? []
        let acknowledged = site.acknowledged.filter { $0.key == key }.map(\.record)
        // A failover may abort a transaction whose marker it has not copied.
        let kept = Set(former.isEmpty ? Self.visible(in: batches) : batches.flatMap(\.records))
        var aside: Set<Record> = []
        for node in site.brokers {
            for path in try node.disk.files(in: "/data/\(key)", recursively: true)
            where path.hasSuffix(".log") && path.split(separator: "/").count > 3 {
                let found = DecodedBatch.intact(in: try node.disk.contents(of: path))
                aside.formUnion(found.flatMap(\.records))
            }
        }
        let earlier = acknowledged + Self.visible(in: former)
        // A copy that starts inside a batch stores records that its source had already deleted.
        let deleted = admin.sites.compactMap { $0.deletable[key] }.max() ?? 0
        let starts = (site.setAside[key] ?? []).map(\.lowerBound).filter { $0 <= deleted }
        let hidden = starts.flatMap { start in
            former.filter { $0.start < start && start <= $0.header.lastOffset.rawValue }
                .flatMap(\.records).filter { $0.offset.rawValue < start }
        }
        for record in earlier where !kept.contains(record) && !hidden.contains(record) {
            let offset = record.offset.rawValue
            let isReported = site.setAside[key]?.contains { $0 ~= offset } == true
            let isCompacted =
                key == LinkPlan.keyed
                && (record.value == nil
                    || (Array(kept) + aside + earlier).contains {
                        $0.key == record.key && $0.offset > record.offset
                    })
            try require(
                isReported && aside.contains(record) || isCompacted
                    || offset < site.deletable[key] ?? 0,
                at: site,
                "\(key): offset \(offset) is not in the log, "
                    + (aside.contains(record) ? "and no report lists it" : "and not set aside"))
        }
    }
}

extension DecodedBatch {
    /// The offset of the first record before any compaction.
    fileprivate var start: Int64 { header.baseOffset.rawValue }
}
