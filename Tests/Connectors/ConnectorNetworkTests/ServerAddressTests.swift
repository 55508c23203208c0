import ConnectorNetwork
import Testing

@Suite struct ServerAddressTests {
    @Test(arguments: [
        ("tcp://a", "a:1883"), ("TCP://a:1/x?y=z", "a:1"), ("tcp://[::1]", "[::1]:1883"),
        ("tcp://[::1]:2", "[::1]:2"),
    ])
    func parsesHostAndPort(url: String, expected: String) {
        #expect(ServerAddress(url, ports: ["tcp": 1883])?.description == expected)
    }

    @Test(arguments: [
        "a:1", "ssl://a", "tcp://", "tcp://a:", "tcp://a:0", "tcp://a:x", "tcp://u@a", "tcp://::1",
        "tcp://[::1", "tcp://[::1]x",
    ])
    func rejectsInvalidURLs(url: String) {
        #expect(ServerAddress(url, ports: ["tcp": 1883]) == nil)
    }
}
