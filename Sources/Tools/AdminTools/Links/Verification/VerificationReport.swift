import KafkaText
import ToolSupport

/// One result of `link verify`.
struct VerificationFinding: Equatable {
    /// Its effect on the exit code.
    enum Weight {
        case difference
        /// Something could not be compared.
        case unchecked
        /// The clusters differ as expected. It does not change the exit code.
        case note
    }

    /// The kind of its subject.
    enum Kind: String {
        case cluster, topic, records, lag, schema, config, group, acl
    }

    var weight: Weight
    let kind: Kind
    /// A topic, a partition, a group or an ACL; empty for all of the kind.
    let subject: String
    let message: String
    /// For scripts: the offsets, or the values at both sides, that the message names.
    var details: JSONValue = [:]

    /// Creates a finding. `details` is a JSON object.
    init(
        _ weight: Weight, _ kind: Kind, _ subject: String, _ message: String,
        details: JSONValue = [:]
    ) {
        self.weight = weight
        self.kind = kind
        self.subject = subject
        self.message = message
        self.details = details
    }

    /// Creates the finding for a request that has failed.
    init(_ kind: Kind, _ subject: String, failed error: any Error, at side: LinkSide) {
        self.init(.unchecked, kind, subject, "A request failed \(side.location): \(error.cause)")
    }

    fileprivate var line: String {
        "[\(kind.rawValue)] " + (subject.isEmpty ? message : "\(subject): \(message)")
    }

    fileprivate var json: JSONValue {
        let own: [(String, JSONValue)] = [
            ("kind", .string(kind.rawValue)), ("subject", .string(subject)),
            ("message", .string(message)),
        ]
        return .object(
            JSONObject(own + (details.object?.members ?? []).map { ($0.name, $0.value) }))
    }
}

/// The output of `link verify`.
struct VerificationReport {
    /// The numbers of things that were compared.
    struct Counts {
        var topics = 0
        var partitions = 0
        var records = 0
        var groups = 0
        var acls = 0
    }

    let link: String
    let isFull: Bool
    var counts = Counts()
    var findings: [VerificationFinding] = []

    /// Whether everything was compared, and nothing differs.
    var isClean: Bool { findings.allSatisfy { $0.weight == .note } }

    private subscript(weight: VerificationFinding.Weight) -> [VerificationFinding] {
        findings.filter { $0.weight == weight }
    }

    /// The report for people.
    var paragraphs: [String] {
        let differences = self[.difference]
        let outcome =
            !differences.isEmpty
            ? "the clusters differ."
            : isClean ? "no differences." : "the comparison is incomplete."
        let compared = [
            Formatting.count(counts.topics, "topic"),
            Formatting.count(counts.partitions, "partition"),
            Formatting.count(counts.records, "record"), Formatting.count(counts.groups, "group"),
            Formatting.count(counts.acls, "ACL"),
        ]
        let scope = "Only the first and last records of each partition were read; --full reads all."
        return [
            "Link \(link): \(outcome)",
            "Compared \(Formatting.list(compared))." + (isFull ? "" : "\n\(scope)"),
            LinkText.section("Differences", differences.map(\.line)),
            LinkText.section("Not checked", self[.unchecked].map(\.line)),
            LinkText.section("Expected", self[.note].map(\.line)),
        ]
    }

    /// The report for scripts.
    var json: JSONValue {
        let result = !self[.difference].isEmpty ? "different" : isClean ? "equal" : "incomplete"
        let compared: JSONValue = [
            "topics": .integer(counts.topics), "partitions": .integer(counts.partitions),
            "records": .integer(counts.records), "groups": .integer(counts.groups),
            "acls": .integer(counts.acls),
        ]
        return [
            "name": .string(link), "result": .string(result), "isFull": .boolean(isFull),
            "compared": compared, "differences": .array(self[.difference].map(\.json)),
            "unchecked": .array(self[.unchecked].map(\.json)),
            "expected": .array(self[.note].map(\.json)),
        ]
    }
}
