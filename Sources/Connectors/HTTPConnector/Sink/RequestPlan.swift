import MartletConnect

/// A request that is to be sent, and the records that are in it.
struct PlannedRequest {
    let method: String
    let url: String
    var records: [SinkRecord]
    var contents: [[UInt8]]
}

/// Puts the records of a write into requests, as many together as the config allows.
struct RequestPlan {
    private(set) var requests: [PlannedRequest] = []
    /// Requests that have room, by the bytes of their URL and batch key.
    private var open: [[UInt8]: Int] = [:]
    private let method: String
    private let size: Int

    /// - Parameter isUnbatched: each record gets its own request, whatever `batch.max.size` is.
    init(_ settings: HTTPSinkSettings, isUnbatched: Bool = false) {
        method = settings.method.uppercased()
        size = isUnbatched ? 1 : settings.batchSize
    }

    mutating func add(_ record: SinkRecord, _ content: [UInt8], url: String, key: String) {
        let batch = Array("\(url)\n\(key)".utf8)
        if let index = open[batch], requests[index].records.count < size {
            requests[index].records.append(record)
            requests[index].contents.append(content)
        } else {
            open[batch] = requests.count
            requests.append(
                PlannedRequest(method: method, url: url, records: [record], contents: [content]))
        }
    }

    /// What was there before is written before, and what comes later after.
    mutating func delete(_ record: SinkRecord, url: String) {
        open = [:]
        requests.append(
            PlannedRequest(method: "DELETE", url: url, records: [record], contents: []))
    }
}
