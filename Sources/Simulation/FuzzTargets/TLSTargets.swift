import TLSRecords

/// Fuzz targets for the record layer of TLS 1.3.
let tlsTargets = [FuzzTarget("tls-records", fuzzRecords)]

/// The records of a stream and their meanings, up to the first fault.
private struct Reading: Equatable {
    var records: [[UInt8]] = []
    var events: [RecordContents.Event] = []
    var fault: RecordFault?
}

/// The input is a role, a read size and a stream. Its records are taken as their own plaintext,
/// because a fuzzer cannot forge a tag.
private func fuzzRecords(_ bytes: RawSpan) {
    var input = FuzzInput(bytes)
    let isClient = input.byte() & 1 == 1
    let step = 1 + Int(input.byte())
    let stream = input.rest()
    let whole = read(stream, step: max(1, stream.count), isClient: isClient)
    require(read(stream, step: step, isClient: isClient) == whole, "read sizes change the result")
    require(stream.starts(with: whole.records.joined()), "the records differ from the stream")
    var boundaries = RecordBoundaries()
    for record in whole.records {
        record.withSpan { bytes in
            require(boundaries.advance(over: bytes) == record.count, "the record ends differ")
        }
        require(boundaries.isAtBoundary, "a record does not end at a boundary")
    }
}

private func read(_ stream: [UInt8], step: Int, isClient: Bool) -> Reading {
    var reading = Reading()
    var splitter = RecordSplitter()
    var contents = RecordContents(isClient: isClient)
    for start in stride(from: 0, to: stream.count, by: step) where reading.fault == nil {
        Array(stream[start...].prefix(step)).withSpan { bytes in
            do throws(RecordFault) {
                try splitter.add(bytes) { record, _ in take(record, &contents, into: &reading) }
            } catch {
                reading.fault = error
            }
        }
    }
    return reading
}

private func take(_ record: RawSpan, _ contents: inout RecordContents, into reading: inout Reading)
    -> Bool
{
    let sizes = RecordFormat.overheadBytes...RecordFormat.maxRecordBytes
    require(sizes.contains(record.byteCount), "a record's size is outside its limits")
    reading.records.append(record.toArray())
    let end = record.byteCount - RecordFormat.tagBytes
    let plaintext = record.extracting(RecordFormat.headerBytes..<end)
    do throws(RecordFault) {
        let event = try contents.take(plaintext)
        if case .data(let count) = event {
            require(count > 0 && count < plaintext.byteCount, "data exceeds its record")
        }
        reading.events.append(event)
        return true
    } catch {
        reading.fault = error
        return false
    }
}
