import KafkaProtocol
import KafkaText
import KafkaWire

extension API {
    static let apiVersions = API(ApiVersionsRequest.self, needs: .open) {
        ApiVersionsHandler(loop: $0).apiVersions($1, $2)
    }
}

/// ApiVersions (key 18): the APIs that this node serves and the cluster's feature levels (KIP-35,
/// KIP-584).
struct ApiVersionsHandler {
    unowned let loop: BrokerLoop

    func apiVersions(_ request: ApiVersionsRequest, _ context: RequestContext) {
        if let login = loop.connections[context.connection]?.login, login.isRunning {
            login.reject()
            loop.respond(
                ApiVersionsResponse(errorCode: KafkaError.illegalSaslState.rawValue), to: context)
            return loop.close(context.connection, "unexpected ApiVersions during a SASL exchange")
        }
        if context.apiVersion >= 3 {
            guard Self.isClientName(request.clientSoftwareName),
                Self.isClientName(request.clientSoftwareVersion),
                context.apiVersion < 5 || (request.clusterID == nil) == (request.nodeID == -1)
            else {
                return loop.respond(
                    ApiVersionsResponse(errorCode: KafkaError.invalidRequest.rawValue),
                    to: context)
            }
            loop.connections.setSoftware(
                of: context.connection, name: request.clientSoftwareName,
                version: request.clientSoftwareVersion)
        }
        if let error = misrouted(request, context) {
            return loop.respond(ApiVersionsResponse(errorCode: error.rawValue), to: context)
        }
        loop.respond(
            apiVersionsResponse(version: context.apiVersion, on: context.serves), to: context)
    }

    func apiVersionsResponse(version: Int16, on listeners: APIListeners) -> ApiVersionsResponse {
        var response = ApiVersionsResponse()
        // If the telemetry APIs are not advertised, clients neither push metrics nor poll for
        // subscriptions every few minutes.
        let omitted = loop.view.settings.wantsClientMetrics ? [] : API.telemetry.map(\.key)
        let served = API.served(on: listeners).map(\.key).filter { !omitted.contains($0) }
        response.apiKeys = served.map { key in
            // librdkafka treats a broker that does not advertise Produce version 0 as too old
            // (KAFKA-18659).
            let lowest = key == .produce ? 0 : key.validVersions.lowerBound
            return .init(
                apiKey: key.rawValue, minVersion: lowest, maxVersion: key.validVersions.upperBound)
        }
        guard version >= 3 else { return response }
        response.supportedFeatures = loop.view.settings.supportedFeatures.filter {
            version >= 4 || $0.minimum > 0
        }.map { .init(name: $0.name, minVersion: $0.minimum, maxVersion: $0.maximum) }
        response.finalizedFeatures = loop.view.finalizedFeatures.map {
            .init(name: $0.name, maxVersionLevel: $0.level, minVersionLevel: $0.level)
        }
        response.finalizedFeaturesEpoch = loop.view.featuresEpoch
        return response
    }

    /// Returns an error if the client expected a different cluster or node, so that it finds out
    /// immediately (KIP-1242).
    private func misrouted(_ request: ApiVersionsRequest, _ context: RequestContext) -> KafkaError?
    {
        guard context.apiVersion >= 5, let cluster = request.clusterID else { return nil }
        let isHere =
            cluster.hasSameBytes(as: loop.view.settings.clusterID)
            && request.nodeID == loop.view.settings.nodeID.rawValue
        return isHere ? nil : .rebootstrapRequired
    }

    /// Returns whether `text` consists of letters, digits, dots and dashes, as KIP-511 requires.
    private static func isClientName(_ text: String) -> Bool {
        guard let first = text.utf8.first, let last = text.utf8.last else { return false }
        func isWord(_ byte: UInt8) -> Bool {
            (48...57).contains(byte) || (65...90).contains(byte) || (97...122).contains(byte)
        }
        return isWord(first) && isWord(last)
            && text.utf8.allSatisfy { isWord($0) || $0 == 45 || $0 == 46 }
    }
}
