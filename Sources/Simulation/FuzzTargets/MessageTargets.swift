import KafkaProtocol
import KafkaWire

/// Fuzz targets for frames, requests, responses and records that have a schema.
let messageTargets = [
    FuzzTarget("frame", fuzzFrame),
    FuzzTarget("request") { fuzzMessage($0) { $0.requestType } },
    FuzzTarget("response") { fuzzMessage($0) { $0.responseType } },
    FuzzTarget("metadata-record", fuzzMetadataRecord),
    FuzzTarget("schema", fuzzSchema),
]

/// Fuzzes the decoding of a request frame: API key, version, the rest of the header, and the body.
private func fuzzFrame(_ frame: RawSpan) {
    do throws(WireError) {
        var peek = WireReader(frame)
        let rawKey = try peek.readInt16()
        let version = try peek.readInt16()
        guard let key = APIKey(rawValue: rawKey) else { return }
        var reader = WireReader(frame)
        let header = try RequestHeader(
            from: &reader, version: key.requestHeaderVersion(for: version))
        require(
            header.requestAPIKey == rawKey, "the decoded header's API key differs from the frame's")
        guard key.validVersions.contains(version) else { return }
        checkMessage(
            key.requestType, frame.extracting(reader.offset..<frame.byteCount), version)
    } catch {
        return
    }
}

/// Checks that a request or response survives a round trip. The first two input bytes select the
/// API and version; the rest is the body.
private func fuzzMessage(_ bytes: RawSpan, _ type: (APIKey) -> any KafkaMessage.Type) {
    guard bytes.byteCount >= 2 else { return }
    let keys = APIKey.allCases
    let key = keys[Int(bytes.byte(0)) % keys.count]
    checkMessage(
        type(key), bytes.extracting(2..<bytes.byteCount),
        version(bytes.byte(1), of: key.validVersions))
}

private func fuzzMetadataRecord(_ bytes: RawSpan) {
    guard let record = try? MetadataRecord(decoding: bytes) else { return }
    for version in record.validVersions {
        guard let written = try? record.encoded(version: version) else { continue }
        let again = try? MetadataRecord(decoding: written)
        require(again != nil, "\(record) v\(version) cannot be decoded after encoding")
        let rewritten = try? again?.encoded(version: version)
        require(rewritten == written, "\(record) v\(version) changed in a round trip")
    }
}

/// Checks that any structure with a protocol schema survives a round trip. Two input bytes select
/// the structure, and a third its version.
private func fuzzSchema(_ bytes: RawSpan) {
    guard bytes.byteCount >= 3 else { return }
    let types = MessageCatalog.all
    let index = Int(bytes.byte(0)) << 8 | Int(bytes.byte(1))
    let type = types[index % types.count]
    checkMessage(
        type, bytes.extracting(3..<bytes.byteCount), version(bytes.byte(2), of: type.validVersions))
}

private func version(_ byte: UInt8, of versions: ClosedRange<Int16>) -> Int16 {
    versions.lowerBound + Int16(byte) % Int16(versions.count)
}

/// Checks that a decoded message, once encoded, decodes and re-encodes to the same bytes.
///
/// Compares bytes instead of values, because NaN does not equal itself. Records that refer to a
/// frame are not encoded, because the message does not own the frame.
private func checkMessage<Message: KafkaMessage>(
    _: Message.Type, _ body: RawSpan, _ version: Int16
) {
    guard let message = try? Message(decoding: body, version: version),
        let written = try? message.encoded(version: version)
    else { return }
    let again = try? Message(decoding: written, version: version)
    require(again != nil, "\(Message.self) v\(version) cannot be decoded after encoding")
    guard let rewritten = try? again?.encoded(version: version) else { return }
    require(rewritten == written, "\(Message.self) v\(version) changed in a round trip")
}

extension RawSpan {
    /// Returns the byte at `index`, which must be in bounds.
    func byte(_ index: Int) -> UInt8 { unsafe unsafeLoad(fromByteOffset: index, as: UInt8.self) }
}
