import BrokerMetrics
import KafkaProtocol
import KafkaWire

extension BrokerLoop {
    /// Processes one frame from `connection`: parses the header, applies limits, then calls the
    /// API's handler.
    ///
    /// `frame` excludes the length prefix; handlers may patch its record batches in place. A
    /// malformed request closes its own connection and affects no other.
    ///
    /// - Parameter isFollowed: more frames may arrive before the response must be sent
    ///   (`awaitsNextFrame`).
    public func received(
        _ frame: inout MutableRawSpan, on connection: ConnectionID, isFollowed: Bool = false,
        now: ClockReading
    ) {
        joinedWrites.isFollowed = false
        guard let client = connections[connection] else { return }
        if delayed.needsClockReading || quotas.isCharging { worked(until: now.monotonicNs) }
        do {
            if let login = client.login, login.expectsHeaderlessMessage {
                let context = makeContext(client, .saslAuthenticate, 0, RequestHeader(), 0, now)
                return SaslHandler(loop: self).receivedHeaderless(frame.bytes, login, context)
            }
            var (api, context, bodyStart) = try admit(frame.bytes, client, now)
            if rejectUnknownVersion(context) || rejectIfOutdated(context) { return }
            joinedWrites.isFollowed = isFollowed && api.key == .produce
            // Before its login, a client has no user whose quota could apply.
            if view.clientQuotas != nil, client.login.map({ $0.session != nil }) ?? true {
                context.throttleMs = startCharging(context)
            }
            try api.handle(self, &frame, bodyStart, context)
        } catch {
            close(connection, error.reason)
        }
        if client.isAtLimit(limits) { pauseReading(connection, .outstanding) }
    }

    /// Parses the request header, and checks that the listener serves the API and version and that
    /// the SASL state permits the request. Does not read the body.
    private func admit(
        _ frame: RawSpan, _ client: ConnectionCore, _ now: ClockReading
    ) throws(RequestError) -> (API, RequestContext, Int) {
        var reader = WireReader(frame)
        do throws(WireError) {
            var peek = WireReader(frame)
            let rawKey = try peek.readInt16()
            let version = try peek.readInt16()
            guard let api = API.with(key: rawKey), api.isServed(on: client.serves) else {
                throw WireError.badValue("API key \(rawKey) is not supported on this listener")
            }
            let key = api.key
            guard client.login?.admits(key, at: now.monotonicNs) ?? true else {
                if client.login?.hasExpired(at: now.monotonicNs) == true {
                    meter.count(.sessionExpired, on: client.listener)
                    throw WireError.badValue("the SASL session expired without re-authentication")
                }
                throw WireError.badValue(
                    "unexpected \(key.name) request before SASL authentication completed")
            }
            // A newer client may send an unknown version of ApiVersions. Its header still has the
            // same prefix, and the client needs a response with the supported versions (KIP-511).
            let known = key.validVersions.contains(version)
            let headerVersion = known ? key.requestHeaderVersion(for: version) : 1
            let header = try RequestHeader(from: &reader, version: headerVersion)
            guard known || key == .apiVersions else {
                throw WireError.badValue("\(key.name) version \(version) is not supported")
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
        client.clientID = header.clientID
        if heldBytes > 0 { emit(client.hold(heldBytes)) }
        return RequestContext(
            connection: client.id, listener: client.listener, serves: client.serves,
            requester: client.requester, apiKey: key, apiVersion: version,
            correlationID: header.correlationID, clientID: header.clientID, slot: slot,
            heldBytes: heldBytes, now: now,
            // An unknown version gets a version 0 response, so it is counted as version 0.
            times: meter.begin(
                RequestKind(apiKey: key.rawValue),
                version: key.validVersions.contains(version) ? version : 0, now: now.monotonicNs))
    }

    /// Responds to an ApiVersions request of an unknown version with a version 0 response that
    /// lists the supported versions of ApiVersions (KIP-511). Returns whether it responded.
    private func rejectUnknownVersion(_ context: RequestContext) -> Bool {
        guard context.apiKey == .apiVersions,
            !APIKey.apiVersions.validVersions.contains(context.apiVersion)
        else { return false }
        let asZero = RequestContext(
            connection: context.connection, listener: context.listener, serves: context.serves,
            requester: context.requester, apiKey: .apiVersions, apiVersion: 0,
            correlationID: context.correlationID, clientID: context.clientID, slot: context.slot,
            heldBytes: context.heldBytes, now: context.now, times: context.times)
        let versions = APIKey.apiVersions.validVersions
        respond(
            ApiVersionsResponse(
                errorCode: KafkaError.unsupportedVersion.rawValue,
                apiKeys: [
                    .init(
                        apiKey: APIKey.apiVersions.rawValue, minVersion: versions.lowerBound,
                        maxVersion: versions.upperBound)
                ]), to: asZero)
        return true
    }
}

/// A request error that closes the connection.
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
