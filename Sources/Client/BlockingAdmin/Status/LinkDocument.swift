import KafkaText
import NodeStatus

/// The JSON of `martlet link --json` and of the console. An unknown number is `null`.
extension LinkOverview {
    /// Returns the link and its topics as an object.
    package func json(withPartitions: Bool) -> JSONValue {
        let settings = values.sorted { $0.key < $1.key }.map {
            ($0.key, JSONValue.string($0.value))
        }
        return [
            "name": .string(name), "state": .string(condition), "source": .string(source),
            "lagRecords": number(topics.lagRecords), "lagMs": number(topics.lagMs),
            "groupsCopiedMs": number(groupsCopiedMs), "settings": .object(JSONObject(settings)),
            "findings": .array(findings.map(\.json)), "verdict": verdictJSON,
            "unaccepted": .array(unaccepted.map(\.json)),
            "topics": .array(topics.map { $0.json(withPartitions: withPartitions) }),
        ]
    }

    /// The outcome, and the items of each list with the number of those that are not listed.
    package var verdictJSON: JSONValue {
        let left = verdict.settled.listed.map { finding in
            finding.item.map { LinkFinding(finding.kind, finding.subject, finding.cause).about($0) }
        }
        return [
            "outcome": outcome.map { .string($0.rawValue) } ?? .null,
            "leftBehind": .array(left.compactMap { $0?.json }),
            "leftBehindUnlisted": .integer(verdict.settled.unlisted),
            "failedOver": .array(failedOver.map { .string($0.name) }),
            "lateWrites": .array(lateWrites.map(\.json)),
            "notCopied": .array(openItems.listed.map(\.json)),
            "notCopiedUnlisted": .integer(openItems.unlisted),
            "accepted": .array(verdict.accepted.map { .string("\($0)") }),
        ]
    }
}

extension LinkOverview.Topic {
    fileprivate func json(withPartitions: Bool) -> JSONValue {
        .members([
            "name": .string(name), "state": .string(condition), "isWritable": .boolean(isWritable),
            "partitionCount": .integer(partitions.count),
            "stoppedPartitions": .integer(stopped.count), "lagRecords": number([self].lagRecords),
            "lagMs": number([self].lagMs),
            "partitions": withPartitions ? .array(reported.map(Self.json)) : nil,
            "report": withPartitions ? report.map(Self.json) : nil,
        ])
    }

    private static func json(_ status: PartitionLinkStatus) -> JSONValue {
        [
            "partition": .integer(status.partition.partition), "leader": .integer(status.leader),
            "endOffset": .integer(status.highWatermark),
            "sourceEndOffset": number(status.sourceEndOffset), "lagMs": .integer(status.lagMs),
            "contactMs": number(status.contactMs), "problem": status.problem?.json ?? .null,
        ]
    }

    private static func json(_ report: LinkReport) -> JSONValue {
        func range(_ offsets: LinkReport.Offsets) -> JSONValue {
            [
                "partition": .integer(offsets.partition), "start": .integer(offsets.start),
                "end": number(offsets.end < 0 ? nil : offsets.end),
                "broker": .integer(offsets.broker),
            ]
        }
        func transaction(_ open: OpenLinkTransaction) -> JSONValue {
            [
                "partition": .integer(open.partition), "producerID": .integer(open.producerID),
                "firstOffset": .integer(open.firstOffset),
            ]
        }
        return [
            "uncopied": .array(report.uncopied.map(range)),
            "aborted": .array(report.aborted.map(transaction)),
            "setAside": .array(report.setAside.map(range)), "omitted": .integer(report.omitted),
        ]
    }
}

extension LinkFinding {
    /// The kind, the subject, the message and any item as an object.
    package var json: JSONValue {
        .members([
            "kind": .string(kind.rawValue), "subject": .string(subject),
            "message": .string(message), "item": item.map { .string("\($0)") },
        ])
    }
}

private func number(_ value: Int64?) -> JSONValue { value.map { .integer($0) } ?? .null }
