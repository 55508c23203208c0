import KafkaConnection
import KafkaProtocol
import KafkaSASL
import KafkaWire

/// Connection setup: version negotiation and, if configured, SASL authentication. The I/O layer
/// fetches the credentials. No other request is sent during re-authentication (KIP-368).
extension Network {
    /// Handles the response to a connection setup request: ApiVersions, SaslHandshake or
    /// SaslAuthenticate.
    mutating func takeSetupResponse(
        _ frame: [UInt8], to question: NetworkNode<Tag>.ConnectionState.InFlight,
        from key: NodeKey, _ now: ClientInstant
    ) {
        do {
            // Safe because `UInt8` has no padding.
            var reader = unsafe WireReader(frame.span.bytes)
            _ = try ResponseHeader(
                from: &reader,
                version: question.apiKey.responseHeaderVersion(for: question.version))
            let body = Array(frame[reader.offset...])
            guard
                let step = try nodes[key]?.connectionState?.take(
                    body, to: question, now: now.nanoseconds, using: &random)
            else { return }
            follow(step, of: key, now)
        } catch let fault as ConnectionFault {
            reject(key, fault, now)
        } catch {
            fail(key, reason: "\(question.apiKey.name): \(error)", now: now)
        }
    }

    /// Performs the next step of the connection's setup.
    mutating func follow(
        _ step: NetworkNode<Tag>.ConnectionState.Step, of key: NodeKey,
        _ now: ClientInstant
    ) {
        switch step {
        case .ask(let question):
            let isOpening = question.apiKey == .apiVersions
            let setup = nodes[key]?.setupTimeout ?? settings.connectTimeout
            do throws(WireError) {
                try ask(
                    question, of: key, timeout: isOpening ? setup : settings.requestTimeout, now)
            } catch {
                // If ApiVersions cannot be encoded, blame `client.id`, its only field that can be
                // too long. For a SASL request, blame the credentials.
                let rejection: ClientError =
                    isOpening
                    ? .invalidSetting(
                        key: "client.id", value: "\(settings.clientID.prefix(20))…",
                        reason: "\(error)")
                    : .security(.noCredentials("\(question.apiKey.name): \(error)"))
                if isOpening {
                    markUnusable(key, rejection, now: now)
                } else {
                    reject(key, rejection, now: now)
                }
            }
        case .negotiated(let response):
            learn(ClusterFeatures(response))
            nodes[key]?.lastUsed = now
            if settings.sasl == nil { becomeReady(key) } else { authenticate(key, now) }
        case .loggedIn: becomeReady(key)
        }
    }

    /// Starts SASL authentication by requesting the credentials from the I/O layer.
    private mutating func authenticate(_ key: NodeKey, _ now: ClientInstant) {
        guard let sasl = settings.sasl, let id = nodes[key]?.connection else { return }
        let deadline = now + (nodes[key]?.setupTimeout ?? settings.connectTimeout)
        nodes[key]?.state = .authenticating(id, deadline: deadline)
        effects.append(.fetchCredentials(id, sasl))
    }

    /// Re-authenticates the connections whose sessions expire soon.
    mutating func renewSessions(_ now: ClientInstant) {
        guard settings.sasl != nil else { return }
        for key in nodes.keys.sorted() {
            if let end = nodes[key]?.sessionEnd, end <= now { authenticate(key, now) }
        }
    }

    mutating func take(
        _ credentials: Result<SaslCredentials, ClientError>, for key: NodeKey, _ now: ClientInstant
    ) {
        guard case .authenticating(let id, .some) = nodes[key]?.state else { return }
        nodes[key]?.state = .authenticating(id, deadline: nil)
        do {
            guard let question = try nodes[key]?.connectionState?.logIn(as: try credentials.get())
            else {
                return
            }
            follow(.ask(question), of: key, now)
        } catch let fault as ConnectionFault {
            reject(key, fault, now)
        } catch let error as ClientError {
            reject(key, error, now: now)
        } catch {
            preconditionFailure("unexpected error while starting SASL authentication: \(error)")
        }
    }

    /// Closes the connection after a setup failure.
    private mutating func reject(_ key: NodeKey, _ fault: ConnectionFault, _ now: ClientInstant) {
        switch fault {
        case .malformed(let api, _), .refused(let api, _, _):
            guard api != .apiVersions else { return fail(key, reason: "\(fault)", now: now) }
        case .notServed, .mechanismRefused, .login: break
        }
        reject(key, ClientError(fault, of: key), now: now)
    }

    // MARK: Authentication failures

    /// Closes the connection after a security failure that a retry is unlikely to fix. The client
    /// still reconnects, because credentials and certificates change, but waiting callers can fail
    /// immediately.
    mutating func reject(_ key: NodeKey, _ error: ClientError, now: ClientInstant) {
        markUnusable(key, error, now: now)
        statistics.securityFailures += 1
    }

    /// Closes the connection to a node that the client cannot use, and records the error so that
    /// waiting callers can fail immediately. Unlike `reject`, it does not count in the failed
    /// authentication metric.
    mutating func markUnusable(_ key: NodeKey, _ error: ClientError, now: ClientInstant) {
        fail(key, reason: "\(error)", now: now)
        nodes[key]?.rejection = error
        securityFailures += 1
    }

    /// Returns the security failure or other error that makes the node unusable. Returns `nil` if
    /// it is usable, or if the client's total number of such failures has not risen above `count`.
    func rejection(of key: NodeKey, after count: Int) -> ClientError? {
        securityFailures > count ? nodes[key]?.rejection : nil
    }

    /// Returns the first broker's error if all brokers are unusable and the client's total number
    /// of security failures has risen above `count`, so that callers can stop waiting.
    func rejection(after count: Int) -> ClientError? { securityFailures > count ? rejection : nil }

    /// The first broker's error, if the last attempt to every broker found it unusable.
    var rejection: ClientError? {
        var first: ClientError?
        for key in generalNodes {
            guard let rejection = nodes[key]?.rejection else { return nil }
            first = first ?? rejection
        }
        return first
    }
}

extension ClientError {
    fileprivate init(_ fault: ConnectionFault, of key: NodeKey) {
        self =
            switch fault {
            case .malformed: .malformedResponse("\(key): \(fault)")
            case .notServed(let api): .unsupportedRequest(api, broker: "\(key)")
            case .refused(.saslHandshake, KafkaError.illegalSaslState.rawValue, _):
                .broker(
                    .illegalSaslState,
                    message: "the listener of \(key) does not use SASL; set security.protocol to "
                        + "PLAINTEXT or SSL, or use the address of a SASL listener")
            case .refused(_, let code, let message):
                .broker(KafkaError(code: code), message: message)
            case .mechanismRefused(let ours, let theirs):
                .broker(
                    .unsupportedSaslMechanism,
                    message:
                        "\(key) does not enable the SASL mechanism \(ours); it enables "
                        + theirs.joined(separator: ", "))
            case .login(let error): ClientError(error)
            }
    }
}
