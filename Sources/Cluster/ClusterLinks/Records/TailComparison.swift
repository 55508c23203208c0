import KafkaProtocol
import KafkaRecords
import KafkaWire
import NodeStatus

/// Fetches the last copied records again and compares them with the copy. An old source has no
/// topic IDs or leader epochs, and one that returns from a snapshot uses its epochs again.
///
/// If compaction has left no offset in a window at which both sides have a record, the comparison
/// continues with a larger window before it.
struct TailComparison {
    /// Receives an offset at which the records differ, or `nil` if none was found.
    typealias Then = SourceClient.Then<Offset?>

    /// The number of offsets in the first window, and the factor by which the windows grow.
    static let windowOffsets: Int64 = 16
    /// The maximum number of fetches, after which the logs count as having no common record.
    static let maxFetches = 64
    private static let fetchBytes = 64 << 10

    let leader: LocalLeader
    let source: SourceCluster.Leader
    /// The offsets that both logs cover.
    let shared: Range<Offset>
    let isCompacted: Bool
    let context: LinkContext

    private struct Position {
        var window: Range<Offset>
        var next: Offset
        var hasMatch = false
        var fetches = 0
    }

    func run(then: @escaping Then) { compare(window(before: shared.upperBound), then: then) }

    private func window(before end: Offset) -> Position {
        let distance = max(1, shared.upperBound - end)
        let available = end - shared.lowerBound
        let count =
            distance > available / Self.windowOffsets ? available : distance * Self.windowOffsets
        return Position(window: end - count..<end, next: end - count)
    }

    private func compare(_ position: Position, then: @escaping Then) {
        var position = position
        if position.next >= position.window.upperBound, !position.hasMatch {
            let fetches = position.fetches
            position = window(before: position.window.lowerBound)
            position.fetches = fetches
        }
        let range = position.next..<position.window.upperBound
        guard !range.isEmpty, position.fetches < Self.maxFetches, !context.isStopped else {
            return then(.success(nil))
        }
        overlap(in: range) { [position] result in
            guard case .success(let overlap) = result, overlap.difference == nil else {
                return then(result.map(\.difference))
            }
            var next = position
            next.next = max(overlap.next, range.lowerBound + 1)
            next.hasMatch = position.hasMatch || overlap.hasMatch
            next.fetches += 1
            compare(next, then: then)
        }
    }

    private func overlap(in range: Range<Offset>, then: @escaping SourceClient.Then<BatchOverlap>) {
        fetch(from: range.lowerBound) { result in
            switch result {
            case .failure(let problem): then(.failure(problem))
            case .success(let theirs):
                context.host.examine(leader, from: range.lowerBound, maxBytes: Self.fetchBytes) {
                    try BatchOverlap(source: theirs, copy: $0, in: range)
                } then: { result in
                    then(result.mapError { failure(range.lowerBound, "\($0)") })
                }
            }
        }
    }

    private func fetch(from offset: Offset, then: @escaping SourceClient.Then<[UInt8]>) {
        var session = SourceSession()
        let item = SourceSession.Item(
            partition: leader.partition, leader: source, offset: offset, lastEpoch: .none,
            maxBytes: Int32(Self.fetchBytes))
        var (request, versions) = session.request([item])
        // This epoch requests no session.
        request.sessionEpoch = -1
        request.maxBytes = item.maxBytes
        request.maxWaitMs = SourceFetcher.maxWaitMs
        let route = SourceRoute(
            address: source.address, connection: context.settings.connection, isFetch: false)
        context.host.send(request, versions: versions, to: route) { result in
            then(result.flatMap { records(in: $0.0, $0.1, from: offset) })
        }
    }

    private func records(
        in response: FetchResponse, _ body: [UInt8], from offset: Offset
    ) -> Result<[UInt8], LinkFinding> {
        let data = response.responses.first?.partitions.first
        let error = KafkaError(code: data?.errorCode ?? response.errorCode)
        guard error == .none else {
            return .failure(LinkFinding(error, "\(leader.partition)", "Fetch"))
        }
        if case .inFrame(let range)? = data?.records, !range.isEmpty {
            return .success(Array(body[range]))
        }
        // A quota or a lagging high watermark also causes an empty response.
        guard let data, isCompacted, response.throttleTimeMs == 0,
            data.highWatermark >= shared.upperBound.rawValue
        else { return .failure(failure(offset, "the source returns none")) }
        return .success([])
    }

    private func failure(_ offset: Offset, _ reason: String) -> LinkFinding {
        LinkFinding(
            .unavailable, "\(leader.partition)",
            "Cannot compare the records from offset \(offset) with the source's: \(reason).")
    }
}
