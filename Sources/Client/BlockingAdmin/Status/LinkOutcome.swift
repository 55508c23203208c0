import NodeStatus

/// A link's verdict as the tools and the console present it (ADR 82).
extension LinkOverview {
    /// The summary of all promotions and failovers so far.
    package enum Outcome: String, Sendable {
        /// The promoted topics have every record, and no item was left behind.
        case clean
        /// An item was left behind, a topic has failed over, or the source has late records.
        case incomplete
        /// Martlet 0.2.0 has promoted the topics, and has recorded only their ends.
        case unrecorded
    }

    /// `nil` until a topic is promoted.
    package var outcome: Outcome? {
        guard isFinished || topics.contains(where: { $0.state.phase == .promoted }) else {
            return nil
        }
        guard verdict.settled.isEmpty, failedOver.isEmpty, lateWrites.isEmpty else {
            return .incomplete
        }
        return verdict.isRecorded ? .clean : .unrecorded
    }

    /// The topics that became writable without waiting for the source.
    package var failedOver: [Topic] {
        topics.filter { $0.state.phase == .promoted && $0.state.isForced }
    }

    /// The records that the source has beyond the reports of `topics`.
    package var lateWrites: [LinkFinding] {
        let live = findings.filter { $0.kind == .sourceWritten && !$0.message.isEmpty }
        let known = Set(live.compactMap(\.item))
        let names = Set(topics.map(\.name))
        let stored = verdict.late.listed.filter { $0.item.map(known.contains) == false }
        return (live + stored).filter { $0.item == nil || $0.concerns(names, isWhole: false) }
    }

    /// The items that the link does not copy at present, as last stored.
    package var openItems: LinkVerdict.Items { isFinished ? .init() : verdict.open }
}

extension LinkFinding {
    /// The first sentence of the message. The remedy no longer applies to an item that was left
    /// behind, and could destroy the records written since.
    package var cause: String {
        let end = message.indices.first { message[$0...].hasPrefix(". ") }
        let text = end.map { String(message[...$0]) } ?? message
        return text.isEmpty ? "The brokers' logs have the cause (\(kind.rawValue))." : text
    }
}
