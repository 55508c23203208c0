import KafkaText
import KafkaWire
import NodeStatus
import RecordDigests

/// A request from the broker that coordinates a comparison to a replica. It travels as the
/// configuration keys of a DescribeConfigs request, which other programs find no values for.
package struct ComparisonRequest: Equatable, Sendable {
    /// The steps of a comparison.
    package enum Step: Equatable, Sendable {
        /// Open or renew the session, which pauses the cleaner, and report the log's extent.
        case prepare
        /// Start to compute digests, and continue as `poll`.
        case digest(DigestQuery)
        /// Report the digests, or `pending` after `pollMs`.
        case poll
        /// The replicas are equal again. Upload the records from this offset on once more, because
        /// a replica that differed may have uploaded them, and report the `UploadState`.
        case upload(from: Offset)
        /// Close the session, and record the verdict if there is one.
        case end(ComparisonVerdict?)
    }

    /// The maximum size of a request or a reply, in bytes, which a key in any version can hold.
    package static let maxBytes = 32_767
    /// How long a replica holds a request for digests, in ms.
    static let pollMs: Int64 = 10_000
    /// The timeout of a request, in ms.
    package static let timeoutMs = 2 * pollMs

    package let partition: ComparedPartition
    /// The coordinator's id and a random number.
    package let session: UInt64
    package let step: Step

    /// Creates a request.
    package init(partition: ComparedPartition, session: UInt64, step: Step) {
        self.partition = partition
        self.session = session
        self.step = step
    }

    /// The second configuration key.
    package var text: String {
        let (name, argument): (String, JSONValue) =
            switch step {
            case .prepare: ("prepare", .null)
            case .digest(let query): ("digest", Self.json(query))
            case .poll: ("poll", .null)
            case .upload(let offset): ("upload", .integer(offset.rawValue))
            case .end(let verdict): ("end", verdict?.json ?? .null)
            }
        return partition.json(with: [
            ("session", .string("\(session)")), ("step", .string(name)), ("argument", argument),
        ]).description
    }

    /// Parses `text`. Returns `nil` if it is malformed.
    package init?(_ text: String) {
        guard let json = parseMessage(text), let partition = ComparedPartition(json),
            let session = json["session"]?.string.flatMap({ UInt64($0) }),
            let argument = json["argument"]
        else { return nil }
        self.partition = partition
        self.session = session
        switch json["step"]?.string {
        case "prepare": step = .prepare
        case "poll": step = .poll
        case "upload":
            guard let offset = argument.offset else { return nil }
            step = .upload(from: offset)
        case "digest":
            guard let query = Self.query(argument) else { return nil }
            step = .digest(query)
        case "end":
            let verdict = ComparisonVerdict(argument)
            guard argument == .null || verdict?.partition == partition else { return nil }
            step = .end(verdict)
        default: return nil
        }
    }

    private static func json(_ query: DigestQuery) -> JSONValue {
        [
            "form": .string(query.form.rawValue), "secret": .string("\(query.secret)"),
            "ranges": .string(OffsetRanges.text(query.ranges)), "end": .integer(query.end.rawValue),
        ]
    }

    private static func query(_ json: JSONValue) -> DigestQuery? {
        guard let form = json["form"]?.string.flatMap(DigestQuery.Form.init),
            let secret = json["secret"]?.string.flatMap({ UInt64($0) }),
            let ranges = json["ranges"]?.string.flatMap(OffsetRanges.parse),
            let end = json["end"]?.offset
        else { return nil }
        return DigestQuery(form: form, secret: secret, ranges: ranges, end: end)
    }
}

/// The part of a replica's log that can be compared.
package struct LogExtent: Equatable, Sendable {
    /// The first local offset.
    let start: Offset
    /// The lowest offset at which a query may end. The cleaner has seen no later record.
    let end: Offset
    /// Whether `cleanup.policy` includes compaction.
    let isCompacted: Bool
    /// Whether the cleaner has a checkpoint for the log.
    let wasCleaned: Bool
    /// The first offset of the differences that the broker has recorded, if any.
    var differedFrom: Offset?
    /// The log start offset if the partition is uploaded; otherwise `nil`.
    var remoteStart: Offset?

    /// Returns whether some records from `offset` on are only in the remote store.
    func lacksRecords(from offset: Offset) -> Bool { start > max(offset, remoteStart ?? start) }
}

/// How far a replica has replaced the remote copies of some records.
package enum UploadState: String, Sendable {
    /// It has finished, or the partition is no longer uploaded.
    case done
    case running
    /// Only a leader uploads.
    case following
    /// The topic has `remote.log.copy.disable=true`.
    case disabled
}

/// A replica's digests.
package struct LogDigests: Equatable, Sendable {
    /// One for each range of the query.
    let ranges: [RangeDigest]
    /// Records below this offset were deleted before they were read.
    let start: Offset
    let hasKeylessRecords: Bool
}

/// A replica's response to a `ComparisonRequest`.
package enum ComparisonReply: Equatable, Sendable {
    case prepared(LogExtent)
    case pending
    case digests(LogDigests)
    case uploads(UploadState)
    case ended
    /// Another broker is comparing the partition, or the log is being repaired.
    case busy
    /// The reason is a clause about the replica, such as `it is offline`.
    case failed(reason: String)

    /// The maximum length of a reason, in characters.
    static let maxReasonLength = 300

    /// The value of the response's only entry.
    package var text: String {
        let json: JSONValue =
            switch self {
            case .prepared(let extent):
                [
                    "reply": "prepared", "start": .integer(extent.start.rawValue),
                    "end": .integer(extent.end.rawValue), "compacted": .boolean(extent.isCompacted),
                    "cleaned": .boolean(extent.wasCleaned),
                    "differed": extent.differedFrom.map { .integer($0.rawValue) } ?? .null,
                    "remote": extent.remoteStart.map { .integer($0.rawValue) } ?? .null,
                ]
            case .digests(let digests):
                [
                    "reply": "digests", "start": .integer(digests.start.rawValue),
                    "keyless": .boolean(digests.hasKeylessRecords),
                    "ranges": .array(digests.ranges.map { .string("\($0.count):\($0.sum)") }),
                ]
            case .uploads(let state): ["reply": "uploads", "state": .string(state.rawValue)]
            case .pending: ["reply": "pending"]
            case .ended: ["reply": "ended"]
            case .busy: ["reply": "busy"]
            case .failed(let reason): ["reply": "failed", "reason": .string(reason)]
            }
        return json.description
    }

    /// Parses `text`. Returns `nil` if it is malformed.
    package init?(_ text: String) {
        guard let json = parseMessage(text) else { return nil }
        switch json["reply"]?.string {
        case "prepared":
            guard let start = json["start"]?.offset, let end = json["end"]?.offset,
                let isCompacted = json["compacted"]?.boolean, let cleaned = json["cleaned"]?.boolean
            else { return nil }
            self = .prepared(
                LogExtent(
                    start: start, end: end, isCompacted: isCompacted, wasCleaned: cleaned,
                    differedFrom: json["differed"]?.offset, remoteStart: json["remote"]?.offset))
        case "digests":
            guard let start = json["start"]?.offset, let keyless = json["keyless"]?.boolean,
                let values = json["ranges"]?.array, values.count <= DigestQuery.maxRanges
            else { return nil }
            let ranges = values.compactMap(Self.digest)
            guard ranges.count == values.count else { return nil }
            self = .digests(LogDigests(ranges: ranges, start: start, hasKeylessRecords: keyless))
        case "uploads":
            guard let state = json["state"]?.string.flatMap(UploadState.init) else { return nil }
            self = .uploads(state)
        case "pending": self = .pending
        case "ended": self = .ended
        case "busy": self = .busy
        case "failed":
            guard let reason = json["reason"]?.string else { return nil }
            self = .failed(reason: reason)
        default: return nil
        }
    }

    private static func digest(_ json: JSONValue) -> RangeDigest? {
        guard let parts = json.string?.split(separator: ":"), parts.count == 2,
            let count = Int64(parts[0]), let sum = UInt64(parts[1])
        else { return nil }
        return RangeDigest(count: count, sum: sum)
    }
}

private func parseMessage(_ text: String) -> JSONValue? {
    guard text.utf8.count <= ComparisonRequest.maxBytes else { return nil }
    do { return try JSONValue(parsing: text) } catch { return nil }
}

extension JSONValue {
    fileprivate var offset: Offset? { int64.flatMap { $0 >= 0 ? Offset($0) : nil } }
}
