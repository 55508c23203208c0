import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests error descriptions, and which errors are fatal or retriable.
@Suite struct ClientErrorTests {
    @Test func describesEachError() {
        let texts: [(ClientError, String)] = [
            (.broker(.notController, message: "ask 3"), "NOT_CONTROLLER: ask 3"),
            (.disconnected("b: reset"), "disconnected: b: reset"),
            (.timedOut("Metadata"), "timed out: Metadata"),
            (
                .unsupportedRequest(.fetch, broker: "broker 1"),
                "broker 1 does not support any version of Fetch that this client supports"
            ),
            (
                .unsupportedRequest(.metadata, broker: "broker 1"),
                "broker 1 does not support any version of Metadata that this client supports; "
                    + "this may be a controller listener, so use the address of a broker listener"
            ),
            (.malformedResponse("Fetch"), "malformed response: Fetch"),
            (.invalidSetting(key: "k", value: "v", reason: "no"), "k=v: no"),
            (
                .recordTooLarge(bytes: 9, limit: 8),
                "a record of 9 bytes exceeds the limit of 8 bytes"
            ),
            (.invalidRecord("no partition"), "invalid record: no partition"),
            (.corruptRecords("t-0"), "corrupt records: t-0"),
            (.transactionAborted, "the transaction was aborted"),
            (.closed, "the client is closed"),
            (.fenced("by another"), "fenced: by another"),
            (.invalidState("no group"), "invalid state: no group"),
            (.offsetOutOfRange("5"), "offset out of range: 5"),
            (.logTruncated("t-0"), "log truncated: t-0"),
            (
                .security(.untrustedCertificate("expired")),
                "the broker's certificate is not trusted: expired"
            ),
            (
                .security(.wrongHostName("other")),
                "the broker's certificate does not match its host name: other"
            ),
            (.security(.tls("no version")), "TLS: no version"),
            (.security(.brokerNotProven("it lies")), "it lies"),
            (.security(.noCredentials("no token")), "no usable SASL credentials: no token"),
        ]
        for (error, text) in texts { #expect("\(error)" == text) }
        // If the broker sends no message, the error code's default message is used.
        let own = KafkaError.notController.message
        #expect("\(ClientError.broker(.notController, message: nil))" == "NOT_CONTROLLER: \(own)")
    }

    /// After a fatal error, no further call on the same client can recover.
    @Test func classifiesFatalErrors() {
        let fatal: [ClientError] =
            [.fenced("x"), .closed]
            + [
                KafkaError.transactionalIDAuthorizationFailed, .unsupportedVersion,
                .producerFenced, .fencedInstanceID,
            ].map { .broker($0, message: nil) }
        for error in fatal { #expect(error.isFatal && !error.isRetriable) }
        let passing: [ClientError] = [
            .broker(.topicAuthorizationFailed, message: nil), .broker(.invalidRecord, message: nil),
            .timedOut("x"), .disconnected("x"), .transactionAborted, .invalidState("x"),
        ]
        for error in passing { #expect(!error.isFatal) }
        #expect(ClientError.timedOut("x").isRetriable && ClientError.disconnected("x").isRetriable)
        #expect(ClientError.broker(.notController, message: nil).isRetriable)
    }
}
