import KafkaText
import Testing

@Suite struct GatewayListenerTests {
    @Test func parsesAddresses() {
        #expect(HTTPListenerAddress(gatewayListener: "http://localhost:8082") == .gatewayDefault)
        #expect(HTTPListenerAddress(gatewayListener: "localhost:0")?.port == 0)
        #expect(
            HTTPListenerAddress(gatewayListener: "HTTPS://a:1")
                == HTTPListenerAddress(host: "a", port: 1, isEncrypted: true))
        #expect(HTTPListenerAddress(gatewayListener: "https://a:1")?.url == "https://a:1")
        #expect(HTTPListenerAddress(gatewayListener: "http://:80")?.host == "0.0.0.0")
        #expect(HTTPListenerAddress(gatewayListener: "http://[::1]:80")?.url == "http://[::1]:80")
        #expect(HTTPListenerAddress(gatewayListener: "http://[::1]:80")?.address.isLoopback == true)
    }

    @Test(arguments: ["", "localhost", "http://a:b", "http://a:1/b", "a:70000"])
    func rejects(_ text: String) { #expect(HTTPListenerAddress(gatewayListener: text) == nil) }
}
