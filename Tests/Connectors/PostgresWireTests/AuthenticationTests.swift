import KafkaSASL
import KafkaSecurity
import Testing

@testable import PostgresWire

/// Uses the SCRAM-SHA-256 exchange of RFC 7677.
@Suite struct AuthenticationTests {
    private static func request(_ kind: UInt8, _ text: String = "") -> ServerMessage {
        ServerMessage(.authentication, [0, 0, 0, kind] + text.utf8)
    }

    private static let exchange = [
        request(10, "SCRAM-SHA-256\0\0"),
        request(
            11,
            "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"
        ),
        request(12, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="),
    ]
    private static let ready = ServerMessage(.readyForQuery, [73])

    private func login(afterSteps count: Int) throws -> PostgresHandshake {
        var login = PostgresHandshake(
            user: "user", password: Secret("pencil"), database: "shop", parameters: [],
            nonce: "rOprNGfwEbeRWgbNEkqO")
        for message in Self.exchange.prefix(count) { _ = try login.take(message) }
        return login
    }

    /// A server that trusts the client sends no SCRAM messages at all.
    @Test(arguments: [0, 3]) func acceptsSuccessOutsideSCRAM(steps: Int) throws {
        var login = try login(afterSteps: steps)
        #expect(try login.take(Self.request(0)) == .wait)
        #expect(try login.take(Self.ready) == .done)
    }

    @Test(arguments: [1, 2]) func rejectsServerThatAbandonsSCRAM(steps: Int) throws {
        for message in [Self.request(0), Self.request(3), Self.ready] {
            var login = try login(afterSteps: steps)
            let error = #expect(throws: PostgresError.self) { try login.take(message) }
            #expect(error?.description.contains("without proving") == true)
        }
    }
}
