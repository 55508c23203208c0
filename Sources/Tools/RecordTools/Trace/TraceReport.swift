import KafkaText
import ToolSupport

/// Formats a `RecordTrace` as text and as JSON.
struct TraceReport {
    let trace: RecordTrace
    /// The report's fixed text about the facts of a record that no node stores.
    private static let neverRecorded =
        "the times of the append, sync and replication, which nodes do not record; the "
        + "consumers that fetched the record, because only commits are recorded"

    // MARK: Text

    var text: String {
        let name = "\(trace.partition) at offset \(trace.offset)"
        var lines = ["\(name): \(summary)"]
        if case .present(let record) = trace.state {
            lines += rows("appended", appended(record)) + rows("synced", [synced])
            lines += rows("replicated", trace.replicas.map(text))
            lines += rows("readable", [readable(record)])
            lines += rows(
                "read by",
                trace.groups.isEmpty
                    ? ["no group has committed an offset for this partition"]
                    : trace.groups.map(text))
            lines += rows("unknown", [Self.neverRecorded] + trace.gaps)
        }
        return lines.joined(separator: "\n") + "\n"
    }

    private func rows(_ title: String, _ texts: [String]) -> [String] {
        texts.enumerated().map { "  " + TextColumns.pad($0 == 0 ? title : "", 12) + $1 }
    }

    private var summary: String {
        switch trace.state {
        case .present(let record):
            switch record.transaction {
            case .none: "present"
            case .open: "present, in an open transaction"
            case .committed: "present, in a committed transaction"
            case .aborted:
                "present, in an aborted transaction; read_committed consumers never receive it"
            }
        case .deleted(let start):
            "deleted by retention or a DeleteRecords request; the log starts at offset "
                + "\(start). No other information is available"
        case .compacted:
            "removed by compaction, because a later record or tombstone has the same key. No "
                + "other information is available"
        case .marker: "a transaction marker, not a data record"
        case .unwritten(let end): "not written yet: consumers can read up to offset \(end)"
        }
    }

    private func appended(_ record: RecordInfo) -> [String] {
        let time =
            record.timestamp < 0
            ? "no timestamp" : ISOInstant(milliseconds: record.timestamp).text(.shortest)
        let clock =
            record.timestampType == .logAppendTime
            ? "by the leader's clock (LogAppendTime)"
            : "by the producer's clock (CreateTime); the append time is not recorded"
        var lines = [
            "\(time) \(clock)",
            "by the leader of epoch \(record.leaderEpoch)"
                + (record.leaderEpoch == trace.leaderEpoch
                    ? ", broker \(trace.leader)"
                    : "; the current leader epoch is \(trace.leaderEpoch)"),
        ]
        if record.producerID >= 0 {
            lines.append("for producer \(record.producerID), epoch \(record.producerEpoch)")
        }
        return lines
    }

    private var isReadable: Bool { trace.isReadable }

    private var synced: String {
        switch trace.durability {
        case "flushed":
            isReadable
                ? "yes, on all in-sync replicas (martlet.durability=flushed)"
                : "not yet on all in-sync replicas"
        case "replicated":
            "in the background, within martlet.flush.interval.ms (martlet.durability=replicated)"
        default: "when the operating system flushes its page cache; the leader gives no guarantee"
        }
    }

    private func text(_ replica: RecordTrace.Replica) -> String {
        let role =
            replica.broker == trace.leader ? "leader" : replica.isInSync ? "in sync" : "out of sync"
        let state =
            switch replica.state {
            case .holds: "has the record"
            case .differs: "has different data at this offset; run martlet replica-verification"
            case .lacks: "does not have the record yet"
            case .unknown(let reason): "unknown: \(reason)"
            }
        return "broker \(replica.broker), \(role): \(state)"
    }

    private func readable(_ record: RecordInfo) -> String {
        guard isReadable else { return "not yet: some in-sync replicas do not have the record" }
        let since = trace.readableSince.map {
            "since about \(ISOInstant(milliseconds: $0).text(.shortest))"
        }
        let text = since ?? "yes; the time is unknown, because no node was sampling the partition"
        return record.transaction == .open ? "\(text); not yet with read_committed" : text
    }

    private func text(_ group: RecordTrace.Group) -> String {
        let member = group.member.map { ", \($0) reads the partition" } ?? ""
        guard group.committed > trace.offset else {
            return "group \(group.id): not yet, its committed offset is \(group.committed)\(member)"
        }
        let time =
            switch group.commit {
            case .at(let time)?: "committed at \(ISOInstant(milliseconds: time).text(.shortest))"
            case .by(let time)?:
                "committed at or before \(ISOInstant(milliseconds: time).text(.shortest)); "
                    + "earlier commits are no longer available"
            case nil: "committed; the time is no longer available"
            }
        return "group \(group.id): \(time)\(member)"
    }

    // MARK: JSON

    var json: JSONValue {
        var members: [(name: String, value: JSONValue)] = [
            ("topic", .string(trace.partition.topic)),
            ("partition", .integer(trace.partition.partition)),
            ("offset", .integer(trace.offset)), ("state", .string(stateName)),
            ("leader", .integer(trace.leader)),
            ("leaderEpoch", .integer(trace.leaderEpoch)),
            ("highWatermark", .integer(trace.highWatermark)),
        ]
        if case .present(let record) = trace.state {
            members += [
                ("record", json(record)),
                ("durability", .stringOrNull(trace.durability)),
                ("replicas", .array(trace.replicas.map(json))),
                ("isReadable", .boolean(isReadable)),
                ("readableSinceMs", .integerOrNull(trace.readableSince)),
                ("groups", .array(trace.groups.map(json))),
                ("notKnown", .strings(trace.gaps)),
            ]
        }
        return .object(JSONObject(members))
    }

    private var stateName: String {
        switch trace.state {
        case .present: "present"
        case .deleted: "deleted"
        case .compacted: "compacted"
        case .marker: "marker"
        case .unwritten: "unwritten"
        }
    }

    private func json(_ record: RecordInfo) -> JSONValue {
        [
            "timestamp": .integer(record.timestamp),
            "timestampType": .string(record.timestampType.name),
            "leaderEpoch": .integer(record.leaderEpoch), "producerId": .integer(record.producerID),
            "transaction": .string(record.transaction.rawValue),
        ]
    }

    private func json(_ replica: RecordTrace.Replica) -> JSONValue {
        let state =
            switch replica.state {
            case .holds: "holds"
            case .differs: "differs"
            case .lacks: "lacks"
            case .unknown: "unknown"
            }
        return [
            "broker": .integer(replica.broker), "inSync": .boolean(replica.isInSync),
            "state": .string(state),
        ]
    }

    private func json(_ group: RecordTrace.Group) -> JSONValue {
        var time = Int64?.none
        var isExact = false
        switch group.commit {
        case .at(let at)?:
            time = at
            isExact = true
        case .by(let by)?: time = by
        case nil: break
        }
        return [
            "group": .string(group.id), "committedOffset": .integer(group.committed),
            "hasPassed": .boolean(group.committed > trace.offset),
            "committedMs": .integerOrNull(time), "isFirstCommit": .boolean(isExact),
            "member": .stringOrNull(group.member),
        ]
    }
}
