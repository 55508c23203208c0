import KafkaText
import ToolSupport

/// Formats a `RecordTrace` as text and as JSON.
struct TraceReport {
    let trace: RecordTrace
    /// Describes the information that no node retains.
    private static let neverKept =
        "the moments of the appends, syncs and copies: no node keeps them; which consumers fetched "
        + "it: only commits are kept"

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
                trace.groups.isEmpty ? ["no group has committed"] : trace.groups.map(text))
            lines += rows("not known", [Self.neverKept] + trace.gaps)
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
            case .none: "it is there"
            case .open: "it is there, in a transaction that is open"
            case .committed: "it is there, in a transaction that was committed"
            case .aborted:
                "it is there, in a transaction that was aborted: consumers with "
                    + "read_committed never get it"
            }
        case .deleted(let start):
            "deleted, by retention or by hand: the log begins at offset \(start). Nothing else is "
                + "known of it"
        case .compacted:
            "compacted away: a later record has its key, or it was deleted by its key. Nothing else "
                + "is known of it"
        case .marker: "no record, but the marker that ends a transaction"
        case .unwritten(let end): "not written yet: consumers can read up to offset \(end)"
        }
    }

    private func appended(_ record: RecordSeen) -> [String] {
        let time =
            record.timestamp < 0
            ? "no timestamp" : ISOInstant(milliseconds: record.timestamp).text(.shortest)
        let clock =
            record.timestampType == .logAppendTime
            ? "by the leader's clock (LogAppendTime)"
            : "by its producer's clock (CreateTime); the leader's is not kept"
        var lines = [
            "\(time) \(clock)",
            "by the leader of epoch \(record.leaderEpoch)"
                + (record.leaderEpoch == trace.leaderEpoch
                    ? ", broker \(trace.leader)" : "; it is \(trace.leaderEpoch) now"),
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
                ? "yes, on every replica that was in sync (martlet.durability=flushed)"
                : "not yet on every replica in sync"
        case "replicated":
            "in the background, within martlet.flush.interval.ms (martlet.durability=replicated)"
        default: "when the system writes its pages: the leader promises nothing"
        }
    }

    private func text(_ replica: RecordTrace.Replica) -> String {
        let role =
            replica.broker == trace.leader ? "leader" : replica.isInSync ? "in sync" : "out of sync"
        let state =
            switch replica.state {
            case .holds: "has it"
            case .differs: "has other bytes there: see martlet replica-verification"
            case .lacks: "does not have it yet"
            case .unknown(let reason): "not known: \(reason)"
            }
        return "broker \(replica.broker), \(role): \(state)"
    }

    private func readable(_ record: RecordSeen) -> String {
        guard isReadable else { return "not yet: replicas in sync lack it" }
        let since = trace.readableSince.map {
            "since about \(ISOInstant(milliseconds: $0).text(.shortest))"
        }
        let text = since ?? "yes; since when is not known, for no node watched the log then"
        return record.transaction == .open ? "\(text); with read_committed not yet" : text
    }

    private func text(_ group: RecordTrace.Group) -> String {
        let member = group.member.map { ", \($0) reads the partition" } ?? ""
        guard group.committed > trace.offset else {
            return "group \(group.id): not yet, it has committed \(group.committed)\(member)"
        }
        let time =
            switch group.commit {
            case .at(let time)?: "committed at \(ISOInstant(milliseconds: time).text(.shortest))"
            case .by(let time)?:
                "committed at \(ISOInstant(milliseconds: time).text(.shortest)) or before, earlier commits are not kept"
            case nil: "committed; when is not kept"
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

    private func json(_ record: RecordSeen) -> JSONValue {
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
        var (time, isExact) = (Int64?.none, false)
        switch group.commit {
        case .at(let at)?: (time, isExact) = (at, true)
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
