import BrokerMetrics
import KafkaProtocol
import KafkaWire

extension BrokerLoop {
    /// Takes in one frame of `connection`: header, limits, then the API's handler.
    ///
    /// `frame` is what follows the length prefix; handlers may patch record batches in it in place.
    /// Whatever cannot be understood closes that connection and disturbs nobody else.
    ///
    /// - Parameter isFollowed: more may come before the answer has to leave (`awaitsNextFrame`).
    public func received(
        _ frame: inout MutableRawSpan, on connection: ConnectionID, isFollowed: Bool = false,
        now: ClockReading
    ) {
        joinedWrites.isFollowed = false
        guard let client = connections[connection] else { return }
        if hasParked || charge != nil { worked(until: now.monotonicNs) }
        do {
            if let login = client.login, login.expectsBareMessage {
                let context = makeContext(client, .saslAuthenticate, 0, RequestHeader(), 0, now)
                return receivedBare(frame.bytes, login, context)
            }
            var (api, context, bodyStart) = try admit(frame.bytes, client, now)
            if unfit(context) { return }
            joinedWrites.isFollowed = isFollowed && api.key == .produce
            if view.clientQuotas != nil { context.throttleMs = beginCharge(context) }
            try api.handle(self, &frame, bodyStart, context)
        } catch {
            close(connection, error.reason)
        }
        if isLoaded(client) { pauseReading(connection, .outstanding) }
    }

    /// Reads the header; nothing of the body is looked at.
    private func admit(
        _ frame: RawSpan, _ client: ConnectionCore, _ now: ClockReading
    ) throws(RequestError) -> (API, RequestContext, Int) {
        var reader = WireReader(frame)
        do throws(WireError) {
            var peek = WireReader(frame)
            let rawKey = try peek.readInt16()
            let version = try peek.readInt16()
            guard let api = API.with(key: rawKey), api.isServed(on: client.serves) else {
                throw WireError.badValue("API key \(rawKey) is not served here")
            }
            let key = api.key
            guard client.login?.admits(key, at: now.monotonicNs) ?? true else {
                throw WireError.badValue("\(key.name) from a client that has not logged in")
            }
            // The client of a newer Kafka asks for ApiVersions in a version we do not know: its
            // header still begins like ours, and it must learn what we do speak (KIP-511).
            let known = key.validVersions.contains(version)
            let headerVersion = known ? key.requestHeaderVersion(for: version) : 1
            let header = try RequestHeader(from: &reader, version: headerVersion)
            guard known || key == .apiVersions else {
                throw WireError.badValue("\(key.name) has no version \(version) here")
            }
            let held = key == .produce || frame.byteCount <= limits.smallBytes ? 0 : frame.byteCount
            let context = makeContext(client, key, version, header, held, now)
            return (api, context, reader.offset)
        } catch {
            throw .badHeader(error)
        }
    }

    private func makeContext(
        _ client: ConnectionCore, _ key: APIKey, _ version: Int16, _ header: RequestHeader,
        _ heldBytes: Int, _ now: ClockReading
    ) -> RequestContext {
        let slot = client.takeSlot()
        if heldBytes > 0 { hold(heldBytes, of: client) }
        return RequestContext(
            connection: client.id, listener: client.listener, serves: client.serves,
            requester: client.requester, apiKey: key, apiVersion: version,
            correlationID: header.correlationID, clientID: header.clientID, slot: slot,
            heldBytes: heldBytes, now: now,
            // A version that is not known is answered, and so counted, as version 0.
            times: meter.begin(
                RequestKind(apiKey: key.rawValue),
                version: key.validVersions.contains(version) ? version : 0, now: now.monotonicNs))
    }

    /// Answers an ApiVersions request of an unknown version as version 0, with the versions of
    /// ApiVersions that the client may ask with (KIP-511).
    private func unfit(_ context: RequestContext) -> Bool {
        guard context.apiKey == .apiVersions,
            !APIKey.apiVersions.validVersions.contains(context.apiVersion)
        else { return false }
        let asZero = RequestContext(
            connection: context.connection, listener: context.listener, serves: context.serves,
            requester: context.requester, apiKey: .apiVersions, apiVersion: 0,
            correlationID: context.correlationID, clientID: context.clientID, slot: context.slot,
            heldBytes: context.heldBytes, now: context.now, times: context.times)
        let versions = APIKey.apiVersions.validVersions
        answer(
            ApiVersionsResponse(
                errorCode: KafkaError.unsupportedVersion.rawValue,
                apiKeys: [
                    .init(
                        apiKey: APIKey.apiVersions.rawValue, minVersion: versions.lowerBound,
                        maxVersion: versions.upperBound)
                ]), to: asZero)
        return true
    }

    /// Decodes the body. Bytes after it are let pass, as Kafka does: librdkafka 2 sends three
    /// behind some Metadata requests.
    func decode<Request: KafkaRequest>(
        _: Request.Type, _ frame: RawSpan, from start: Int, _ context: RequestContext
    ) throws(RequestError) -> Request {
        do throws(WireError) {
            let body = frame.extracting(start..<frame.byteCount)
            var reader = WireReader(body)
            return try Request(from: &reader, version: context.apiVersion)
        } catch {
            throw .badBody(context.apiKey, context.apiVersion, error)
        }
    }
}

/// Why a request closes its connection.
enum RequestError: Error {
    case badHeader(WireError)
    case badBody(APIKey, Int16, WireError)

    var reason: String {
        switch self {
        case .badHeader(let error): "malformed request header: \(error)"
        case .badBody(let key, let version, let error):
            "malformed \(key.name) request, version \(version): \(error)"
        }
    }
}
