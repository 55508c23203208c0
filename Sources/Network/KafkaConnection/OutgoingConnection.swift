package import KafkaProtocol
package import KafkaSASL
package import KafkaWire

/// The protocol state of one open outgoing connection. Clients, brokers and controllers use it to
/// negotiate versions, authenticate, and match responses to requests.
///
/// Its setup requests are ApiVersions, then SaslHandshake and SaslAuthenticate if the owner uses
/// SASL (KIP-43, KIP-152). An expiring session is re-authenticated after the in-flight requests
/// have completed (KIP-368). Responses arrive in request order.
///
/// It has no I/O and no clock. The owner sends the frames from `write`, passes in each response,
/// and closes the connection if a deadline passes or a method throws.
package struct OutgoingConnection<Purpose> {
    /// A request that is awaiting its response.
    package struct InFlight {
        package let correlationID: Int32
        package let apiKey: APIKey
        package let version: Int16
        /// When the request was sent; `deadline` is when it times out (both monotonic ns).
        package let sent: Int64
        package let deadline: Int64
        /// The caller's context for handling the response; `nil` for the ApiVersions and SASL
        /// requests that set up the connection.
        package let purpose: Purpose?
    }

    /// An ApiVersions or SASL request, which must complete before other requests may be sent.
    package struct Question {
        package let message: any KafkaMessage
        package let apiKey: APIKey
        package let version: Int16
    }

    /// The next step after the response to a setup request.
    package enum Step {
        case ask(Question)
        /// The versions are negotiated. The owner may send requests, after `logIn` if it uses SASL.
        case negotiated(ApiVersionsResponse)
        case loggedIn
    }

    private enum Login {
        /// The SaslHandshake request, which proposes the mechanism, is in flight.
        case agreeing(SaslClient)
        case proving(SaslClient)
    }

    private let clientID: String
    private var versions: [Int16: ClosedRange<Int16>] = [:]
    private var login: Login?
    private var nextCorrelationID: Int32 = 0
    package private(set) var inFlight: [InFlight] = []
    /// When to re-authenticate (monotonic ns); `nil` for never.
    package private(set) var renewal: Int64?

    /// - Parameter clientID: the `client.id` for request headers.
    package init(clientID: String) { self.clientID = clientID }

    // MARK: Versions

    /// Returns the highest version of an API within `range` that both sides support.
    package func version(of key: APIKey, in range: ClosedRange<Int16>) -> Int16? {
        guard let known = versions[key.rawValue], known.overlaps(range) else { return nil }
        return min(known.upperBound, range.upperBound)
    }

    /// The first request, ApiVersions v3. Brokers support it since 2.4, and later versions add
    /// nothing that a client needs.
    package var opening: Question { question(aboutVersionsIn: 3) }

    private func question(aboutVersionsIn version: Int16) -> Question {
        Question(
            message: ApiVersionsRequest.ofMartlet, apiKey: .apiVersions, version: version)
    }

    private mutating func takeVersions(
        _ body: [UInt8], _ version: Int16
    ) throws(ConnectionFault) -> Step {
        // A peer that does not support the version responds in version 0, with its supported
        // versions.
        let refusal = [UInt8(0), UInt8(KafkaError.unsupportedVersion.rawValue)]
        let isRejection = version > 0 && body.starts(with: refusal)
        let response = try decode(ApiVersionsResponse.self, body, isRejection ? 0 : version)
        if isRejection {
            let known = response.apiKeys.first { $0.apiKey == APIKey.apiVersions.rawValue }
            return .ask(question(aboutVersionsIn: max(0, min(known?.maxVersion ?? 0, version - 1))))
        }
        guard response.errorCode == 0 else {
            throw .refused(.apiVersions, code: response.errorCode, message: nil)
        }
        for api in response.apiKeys where api.minVersion <= api.maxVersion {
            versions[api.apiKey] = api.minVersion...api.maxVersion
        }
        return .negotiated(response)
    }

    // MARK: Authentication

    /// Starts authentication or re-authentication, and returns its first request.
    package mutating func logIn(
        as credentials: SaslCredentials
    ) throws(ConnectionFault) -> Question {
        renewal = nil
        let client = SaslClient(credentials)
        login = .agreeing(client)
        // Require version 1: after a version 0 handshake, tokens are not wrapped in
        // SaslAuthenticate.
        return try question(
            SaslHandshakeRequest(mechanism: client.mechanismName), of: .saslHandshake, from: 1)
    }

    private func question(
        _ message: any KafkaMessage, of key: APIKey, from lowest: Int16 = 0
    ) throws(ConnectionFault) -> Question {
        let range = lowest...key.validVersions.upperBound
        guard let version = version(of: key, in: range) else { throw .notServed(key) }
        return Question(message: message, apiKey: key, version: version)
    }

    private mutating func takeLogin(
        _ body: [UInt8], _ version: Int16, _ now: Int64, using random: inout SplitMix64
    ) throws(ConnectionFault) -> Step {
        switch login {
        case .agreeing(let client):
            let response = try decode(SaslHandshakeResponse.self, body, version)
            if response.errorCode == KafkaError.unsupportedSaslMechanism.rawValue {
                throw .mechanismRefused(client.mechanismName, offered: response.mechanisms.sorted())
            }
            guard response.errorCode == 0 else {
                throw .refused(.saslHandshake, code: response.errorCode, message: nil)
            }
            login = .proving(client)
            return .ask(try token { () throws(SaslError) in try client.begin() })
        case .proving(var client):
            let response = try decode(SaslAuthenticateResponse.self, body, version)
            guard response.errorCode == 0 else {
                throw .refused(
                    .saslAuthenticate, code: response.errorCode, message: response.errorMessage)
            }
            let step: SaslClient.Step
            do throws(SaslError) { step = try client.take(response.authBytes) } catch {
                throw .login(error)
            }
            login = .proving(client)
            if case .send(let bytes) = step { return .ask(try token { bytes }) }
            login = nil
            if response.sessionLifetimeMs > 0 {
                // Add jitter, as Kafka's clients do, so that connections do not all re-authenticate
                // at once.
                let percent = Int64.random(in: 85...95, using: &random)
                let part = response.sessionLifetimeMs.saturatingProduct(percent) / 100
                renewal = now.saturatingSum(part.saturatingProduct(1_000_000))
            }
            return .loggedIn
        case nil:
            preconditionFailure("received a SASL response while no authentication is in progress")
        }
    }

    private func token(
        _ make: () throws(SaslError) -> [UInt8]
    ) throws(ConnectionFault) -> Question {
        let bytes: [UInt8]
        do throws(SaslError) { bytes = try make() } catch { throw .login(error) }
        return try question(SaslAuthenticateRequest(authBytes: bytes), of: .saslAuthenticate)
    }

    // MARK: Requests and responses

    /// Encodes a request frame, including its length prefix.
    ///
    /// - Parameters:
    ///   - purpose: the caller's context for handling the response; `nil` for a setup request.
    ///   - deadline: when the request times out; `nil` if it has no response (acks=0).
    package mutating func write<Message: KafkaMessage>(
        _ message: Message, of key: APIKey, version: Int16, for purpose: Purpose?, now: Int64,
        deadline: Int64?
    ) throws(WireError) -> WireWriter {
        let header = RequestHeader(
            requestAPIKey: key.rawValue, requestAPIVersion: version,
            correlationID: nextCorrelationID, clientID: clientID)
        var writer = WireWriter(capacity: 256)
        writer.write(Int32(0))
        try header.encode(to: &writer, version: key.requestHeaderVersion(for: version))
        try message.encode(to: &writer, version: version)
        let size = writer.count - 4 + writer.splicedByteCount
        guard let size = Int32(exactly: size) else { throw .badLength(size) }
        writer.patch(size, at: 0)
        if let deadline {
            inFlight.append(
                InFlight(
                    correlationID: nextCorrelationID, apiKey: key, version: version, sent: now,
                    deadline: deadline, purpose: purpose))
        }
        nextCorrelationID &+= 1
        return writer
    }

    /// Removes and returns the oldest in-flight request, whose response has arrived.
    package mutating func takeOldestInFlight() -> InFlight { inFlight.removeFirst() }

    /// Handles the response to a setup request (ApiVersions or SASL), and returns the next step.
    ///
    /// - Parameter body: the response without its header.
    package mutating func take(
        _ body: [UInt8], to question: InFlight, now: Int64, using random: inout SplitMix64
    ) throws(ConnectionFault) -> Step {
        question.apiKey == .apiVersions
            ? try takeVersions(body, question.version)
            : try takeLogin(body, question.version, now, using: &random)
    }

    private func decode<Response: KafkaResponse>(
        _: Response.Type, _ body: [UInt8], _ version: Int16
    ) throws(ConnectionFault) -> Response {
        do throws(WireError) {
            return try Response(decoding: body, version: version)
        } catch {
            throw .malformed(Response.apiKey, "\(error)")
        }
    }
}

extension ApiVersionsRequest {
    /// The ApiVersions request that Martlet's clients and nodes send.
    package static var ofMartlet: ApiVersionsRequest {
        ApiVersionsRequest(clientSoftwareName: "martlet", clientSoftwareVersion: "4.4.0")
    }
}
