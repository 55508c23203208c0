import RESTCore
import Testing

@testable import MartletGateway

@Suite struct BearerTokenTests {
    @Test func aTokenLastsAnHourOnItsOwnGateway() throws {
        let tokens = BearerTokens()
        let now = ContinuousClock.now
        let form = Array("grant_type=client_credentials&client_id=me&client_secret=a%3A+b".utf8)
        let login = try tokens.login(ofForm: form, header: nil)
        let token = try tokens.issue(for: login, now: now)
        let end = now + .seconds(BearerTokens.lifetime)
        #expect(try tokens.login(of: token, now: end - .seconds(1)).password == "a: b")
        #expect(throws: RESTError.self) { try tokens.login(of: token, now: end) }
        #expect(throws: RESTError.self) { try tokens.login(of: token.dropLast(2), now: now) }
        #expect(throws: RESTError.self) { try BearerTokens().login(of: token, now: now) }
    }
}
