/// The counters of event loops: requests by kind and connections by listener.
public struct LoopMetrics: Sendable {
    /// The statistics of the request kinds seen so far, and each kind's position among them; 0 for
    /// a kind not yet seen.
    var requests: [RequestStatistics] = [RequestStatistics()]
    private var places = [UInt8](repeating: 0, count: RequestKind.count)
    /// The number of connections accepted and closed, by listener.
    public internal(set) var connections: [String: (opened: Int, closed: Int)] = [:]
    /// The number of authentications, by listener and outcome.
    public internal(set) var authentications: [String: [AuthenticationOutcome: Int]] = [:]

    public init() {}

    /// The statistics of a kind of request; `nil` before the first such request.
    public subscript(kind: RequestKind) -> RequestStatistics? {
        places[Int(kind.index)] == 0 ? nil : requests[Int(places[Int(kind.index)])]
    }

    /// Returns the index of a kind's statistics, creating them on its first request.
    @inline(__always)
    mutating func place(of kind: RequestKind) -> Int {
        if places[Int(kind.index)] == 0 {
            places[Int(kind.index)] = UInt8(requests.count)
            requests.append(RequestStatistics())
        }
        return Int(places[Int(kind.index)])
    }

    /// Adds the requests that another event loop has counted.
    public mutating func merge(_ other: LoopMetrics) {
        for kind in RequestKind.all {
            if let added = other[kind] { requests[place(of: kind)].merge(added) }
        }
    }
}
