import Iceberg
import KafkaRecords
import KafkaText
import RowConversion

/// A point at which a batch ends, because the records after it belong to another table.
enum Turn: Equatable {
    /// The next record starts a copy, which a successor must receive.
    case copy
    /// The successor is complete.
    case publish
    /// The successor's copy will not be complete, possibly because of this problem.
    case abandon(problem: String?)
    /// The next record needs doubles in the columns with these IDs.
    case widen([Int])
    /// The next record has changed the rules for keys, so the key index must be built again.
    case reindex
}

/// What a `cdc` table does with one record.
enum CaptureAction: Equatable {
    /// Handle the record's outcome as any other table does.
    case apply
    case skip
    /// Give the table these columns.
    case conform(IcebergSchema)
    /// Delete all rows.
    case truncate
    /// Stop before the record, for this reason.
    case stop(String)
    /// End the batch before the record or, for `publish`, after it.
    case turn(Turn)
}

/// One record of a `cdc` table, with the facts that the rules need.
struct CaptureEvent {
    /// The header of the rows of a snapshot that reads only a part of its table.
    static let partialHeader = "__martlet.snapshot.partial"

    let record: Record
    let partition: Int32
    let outcome: RowOutcome
    let topic: String
    /// Whether the topic has one partition, so that its records are in the database's order.
    let isOrdered: Bool
    /// Whether an operator has accepted a reason to stop at this record.
    let isWaived: Bool

    func has(_ header: String) -> Bool {
        record.headers.contains { $0.key.hasSameBytes(as: header) }
    }

    /// Returns whether the topic has the name of the event's table. Otherwise a transform may have
    /// merged several tables into it, and an event implies nothing about the other rows.
    func isOfOneTable(_ mapper: borrowing RowMapper) -> Bool {
        guard let table = mapper.sourceTable else { return false }
        func plain(_ name: String) -> [UInt8] {
            name.lowercased().utf8.filter { $0 < 0x80 && Character(Unicode.Scalar($0)).isPlain }
        }
        return plain(topic).reversed().starts(with: plain(table).reversed())
    }
}

extension Character {
    fileprivate var isPlain: Bool { isLetter || isNumber }
}

extension CaptureState {
    private static let noCopy = "the topic no longer has the start of the connector's copy"

    /// Decides on a record, and applies it to the state unless the action ends the batch before it.
    ///
    /// - Parameter mapper: the mapper that has just mapped the record.
    mutating func judge(_ event: CaptureEvent, _ mapper: borrowing RowMapper) -> CaptureAction {
        switch event.outcome {
        case .wait: return .apply
        case .marker(let marker): return judge(marker, at: event.record.timestamp)
        default: break
        }
        guard event.has(CopyMarker.header) else { return judgeUnmarked(event, mapper) }
        if phase == .following, copiedMs == nil { phase = .broken(Self.noCopy) }
        guard phase == .following || phase == .copying else { return .skip }
        switch event.outcome {
        case .bad(let reason), .inapplicable(let reason):
            let problem = "offset \(event.record.offset) cannot be applied: \(reason)"
            if phase == .copying { return .turn(.abandon(problem: problem)) }
            phase = .broken(problem)
            return .skip
        case .row: isUntyped = !mapper.isTyped
        case .truncate: return .truncate
        default: break
        }
        return .apply
    }

    private mutating func judge(_ marker: CopyMarker, at time: Int64) -> CaptureAction {
        switch (marker.kind, phase) {
        case (.copy, .starting):
            phase = .copying
            copiedMs = time
        case (.copy, _): return .turn(.copy)
        case (.copied, .copying):
            phase = .following
            return .turn(.publish)
        case (.problem(let reason), .copying), (.problem(let reason), .awaiting):
            return .turn(.abandon(problem: reason))
        case (.columns, .copying): return .turn(.abandon(problem: nil))
        case (.problem(let reason), .following), (.problem(let reason), .paused):
            phase = .paused(reason)
        case (.columns, .following), (.columns, .paused):
            phase = copiedMs == nil ? .broken(Self.noCopy) : .following
        case (.problem(let reason), .broken): phase = .broken(reason)
        default: return .skip
        }
        connector = marker.connector
        blindSpots = marker.blindSpots
        caveats = marker.caveats
        guard problem == nil, let schema = marker.schema else { return .skip }
        return .conform(schema)
    }

    private mutating func judgeUnmarked(_ event: CaptureEvent, _ mapper: borrowing RowMapper)
        -> CaptureAction
    {
        guard phase == .following || phase == .awaiting else { return .skip }
        if let copied = copiedMs {
            // The copy includes the events that the other partitions had before it.
            if event.partition != 0, event.record.timestamp <= copied { return .skip }
            if event.outcome == .row || event.outcome == .delete { copiedMs = nil }
        }
        switch event.outcome {
        case .inapplicable where phase == .awaiting && snapshot == nil: return .skip
        case .inapplicable(let reason): return .stop(reason)
        case .truncate:
            guard event.isOrdered, event.isOfOneTable(mapper) else {
                return .stop(
                    "the source table was truncated, and in a topic with several partitions or "
                        + "tables, the event does not show which rows that deletes")
            }
            keyForm = nil
            return .truncate
        case .row, .delete: return judgeChange(event, mapper)
        default: return .apply
        }
    }

    private mutating func judgeChange(_ event: CaptureEvent, _ mapper: borrowing RowMapper)
        -> CaptureAction
    {
        let form = mapper.keys.form
        if form != keyForm, event.record.value != nil {
            let isChecked = keyForm != nil && phase == .following && !event.isWaived
            if isChecked, event.isOfOneTable(mapper) {
                return .stop(
                    "the fields of the key have changed, so the event does not identify its row")
            }
            keyForm = form
        }
        if event.outcome == .row { isUntyped = !mapper.isTyped }
        let part = event.outcome == .row ? mapper.snapshotPart : nil
        guard snapshot != nil || part != nil, !event.has(CaptureEvent.partialHeader),
            snapshot != nil || event.isOfOneTable(mapper)
        else { return .apply }
        snapshot = snapshot ?? SnapshotTimes()
        snapshot?.add(part, at: event.record.timestamp)
        return .apply
    }
}
