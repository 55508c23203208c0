import MartletConnect

/// A pending request and the records that it contains.
struct PlannedRequest {
    let method: String
    let url: String
    var records: [SinkRecord]
    var contents: [[UInt8]]
}

/// Batches the records of a write into requests, up to the configured batch size.
struct RequestPlan {
    private(set) var requests: [PlannedRequest] = []
    /// For each combination of URL and batch key, the index of the request that collects its
    /// records.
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

    /// Adds a DELETE request. Closes all open batches, so that earlier records are sent before it
    /// and later ones after it.
    mutating func delete(_ record: SinkRecord, url: String) {
        open = [:]
        requests.append(
            PlannedRequest(method: "DELETE", url: url, records: [record], contents: []))
    }
}
