import Testing

@testable import ObjectStoreCore

@Suite struct MSKSignatureTests {
    @Test(arguments: [
        ("b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com", "eu-west-1"),
        ("B-1-public.shop.abc123.c2.KAFKA.us-gov-west-1.amazonaws.com", "us-gov-west-1"),
        ("boot-abc.c1.kafka-serverless.us-east-2.amazonaws.com", "us-east-2"),
        ("b-1.shop.abc123.c2.kafka.cn-north-1.amazonaws.com.cn", "cn-north-1"),
    ])
    func readsTheRegionOfABroker(host: String, region: String) {
        #expect(MSKSignature.region(ofBroker: host) == region)
    }

    @Test(arguments: [
        "", "127.0.0.1", "kafka.eu-west-1.amazonaws.com", "a.kafka.s3.amazonaws.com",
        "a.kafka.s3-eu-west-1.amazonaws.com", "a.kafka.eu-west-1.elb.amazonaws.com",
        "a.kafka.eu-west-1.amazonaws.com.example.com", "a.kafka.eu-west-1.notamazonaws.com",
        "a.elb.eu-west-1.amazonaws.com",
    ])
    func findsNoRegionInOtherNames(host: String) {
        #expect(MSKSignature.region(ofBroker: host) == nil)
    }

    @Test func signsTheHostAndTheSessionToken() {
        func message(_ host: String, token: String?) -> String {
            let keys = AWSCredentials(accessKey: "id", secretKey: "secret", sessionToken: token)
            return MSKSignature(credentials: keys, region: "eu-west-1", now: 0).message(for: host)
        }
        let messages = [
            message("a", token: nil), message("b", token: nil), message("a", token: "t"),
        ]
        #expect(Set(messages.map { $0.suffix(66) }).count == 3)
        #expect(messages[0].contains("id/19700101/eu-west-1/kafka-cluster/aws4_request"))
        #expect(!messages.contains { $0.contains("secret") })
    }
}
