import KafkaProtocol
import KafkaSecurity
import KafkaWire

extension API {
    static let envelope = API(EnvelopeRequest.self, needsOfCluster: .clusterAction) {
        loop, request, context throws(RequestError) in
        try EnvelopeHandler(loop: loop).open(request, context)
    }
}

extension EnvelopeRequest: RejectableRequest {}
extension EnvelopeResponse: TopLevelErrorResponse {}

/// Envelope (key 58): a client request that a broker forwards to the active controller (KIP-590).
private struct EnvelopeHandler {
    unowned let loop: BrokerLoop

    /// Handles the request inside an envelope. Its response is wrapped in an envelope too.
    func open(_ request: EnvelopeRequest, _ context: RequestContext) throws(RequestError) {
        guard loop.view.activeController == .here else {
            return loop.respond(
                EnvelopeResponse(errorCode: KafkaError.notController.rawValue), to: context)
        }
        var data = request.requestData
        var bytes = data.mutableSpan
        // Bytes have no padding, and every bit pattern is valid.
        var frame = unsafe bytes.mutableBytes
        guard let requester = Requester(of: request) else {
            return loop.respond(
                request.errorResponse(.principalDeserializationFailure), to: context)
        }
        let api: API
        let inner: RequestContext
        let start: Int
        do throws(WireError) {
            (api, inner, start) = try unwrap(frame.bytes, context, of: requester)
        } catch {
            return loop.respond(
                EnvelopeResponse(errorCode: KafkaError.invalidRequest.rawValue), to: context)
        }
        try api.handle(loop, &frame, start, inner)
    }

    private func unwrap(
        _ frame: RawSpan, _ context: RequestContext, of requester: Requester
    ) throws(WireError) -> (API, RequestContext, Int) {
        var peek = WireReader(frame)
        let rawKey = try peek.readInt16()
        let version = try peek.readInt16()
        guard let api = API.with(key: rawKey), api.isForwarded,
            api.key.validVersions.contains(version)
        else {
            throw .badValue(
                "API key \(rawKey) version \(version) cannot be forwarded in an Envelope request")
        }
        var reader = WireReader(frame)
        let header = try RequestHeader(
            from: &reader, version: api.key.requestHeaderVersion(for: version))
        return (api, context.unwrapped(api.key, version, header, of: requester), reader.offset)
    }
}

extension Requester {
    /// Decodes the original requester as reported by the forwarding broker. Returns `nil` if the
    /// principal or address is missing or malformed.
    fileprivate convenience init?(of envelope: EnvelopeRequest) {
        let bytes = envelope.requestPrincipal ?? []
        // The principal data starts with its version; only version 0 exists.
        guard let address = NetworkAddress(envelope.clientHostAddress), bytes.starts(with: [0, 0]),
            let data = try? DefaultPrincipalData(decoding: Array(bytes.dropFirst(2)), version: 0)
        else { return nil }
        self.init(
            Principal(type: data.type, name: data.name), host: address.description,
            usesToken: data.tokenAuthenticated)
    }
}

extension OutgoingResponse {
    /// Encodes the response to a request that arrived in an envelope.
    convenience init(
        _ message: any KafkaMessage, to context: RequestContext, in envelope: EnvelopeHeader
    ) throws(WireError) {
        let outer = context.wrapped(envelope)
        if let error = message as? EnvelopeResponse {
            try self.init(error, to: outer)
            return
        }
        let inner = try OutgoingResponse(message, to: context.withoutEnvelope)
        var bytes: [UInt8] = []
        unsafe inner.withUnsafeBytes { unsafe bytes.append(contentsOf: $0.dropFirst(4)) }
        try self.init(EnvelopeResponse(responseData: bytes), to: outer)
    }
}
