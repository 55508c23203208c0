import KafkaProtocol
import KafkaWire
import NodeStatus

/// The admin requests without which a link still copies records. Hosted services deny them, omit
/// them from ApiVersions, or close the connection.
extension SourceClient {
    /// The number of times that a responsive broker may drop a request.
    private static let maxDrops = 3

    /// Sends a request to any broker. A failure is `.denied` or `.unsupported` if it will last.
    ///
    /// - Parameter errorCode: returns the error of the whole response.
    func sendOptional<Request: KafkaRequest>(
        _ request: Request, errorCode: @escaping (Request.Response) -> Int16, drops: Int = 0,
        then: @escaping Then<Request.Response>
    ) {
        let api = Request.apiKey.name
        func lasting(_ text: String) { then(.failure(LinkFinding(.unsupported, "", text))) }
        send(request) { [self] result in
            switch result {
            case .success(let response):
                let error = KafkaError(code: errorCode(response))
                if error == .none { return then(result) }
                let failure = LinkFinding(error, "", api)
                if error.isRetriable || failure.kind == .denied { return then(.failure(failure)) }
                lasting(failure.message)
            case .failure(let failure) where failure.kind != .unavailable:
                lasting("The source does not support \(api).")
            case .failure where drops + 1 == Self.maxDrops:
                lasting("The source responds to other requests, but not to \(api).")
            case .failure(let failure):
                metadata(of: []) { [self] probe in
                    guard case .success = probe else { return then(.failure(failure)) }
                    sendOptional(request, errorCode: errorCode, drops: drops + 1, then: then)
                }
            }
        }
    }
}
