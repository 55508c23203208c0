import ClientCore
import ConnectCore
import RESTCore

/// Fuzz targets for the parsers of HTTP request bodies.
let restTargets = [
    FuzzTarget("rest-records", fuzzRecords), FuzzTarget("rest-documents", fuzzDocuments),
]

/// Checks that records produced as JSON are consumed as valid JSON.
private func fuzzRecords(_ bytes: RawSpan) {
    let records = try? ProduceBody(bytes.toArray(), .json, to: "t", partition: nil).records
    for record in records ?? [] {
        var list = ConsumedRecords(.json)
        do {
            try list.add(topic: "t", partition: 0, offset: 0, key: record.key, value: record.value)
        } catch { require(false, "an accepted record cannot be rendered: \(error)") }
        list.end()
        require(PlainJSON.value(list.bytes) != nil, "the rendered records are not valid JSON")
    }
}

/// Checks that document boundaries are independent of fragmentation, and that each document is
/// either a record or rejected.
private func fuzzDocuments(_ bytes: RawSpan) {
    let bytes = bytes.toArray()
    func documents(_ size: Int) -> [[UInt8]]? {
        var splitter = DocumentSplitter(limit: 1000)
        var found: [[UInt8]] = []
        for start in stride(from: 0, to: bytes.count, by: size) {
            guard let more = try? splitter.take(bytes[start..<min(bytes.count, start + size)])
            else {
                return nil
            }
            found += more
        }
        return found
    }
    let whole = documents(max(1, bytes.count))
    require(whole == documents(3), "the parsed documents depend on how the input was split")
    for document in whole ?? [] {
        guard let document = try? RecordDocument(document, to: "t") else { continue }
        require(document.record.topic == "t", "a record is addressed to the wrong topic")
    }
}
