import Testing

@testable import ObjectStoreCore

/// Requests and signatures of Amazon's documentation (sig-v4-header-based-auth).
@Suite struct SignatureTests {
    private static let signature = Signature(
        credentials: AWSCredentials(
            accessKey: "AKIAIOSFODNN7EXAMPLE",
            secretKey: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"),
        region: "us-east-1", service: "s3")
    /// 2013-05-24 00:00 UTC.
    private static let now: Int64 = 1_369_353_600_000

    private func signature(_ request: AWSRequest) -> String? {
        let headers = Self.signature.headers(request, now: Self.now)
        let text = headers.first { $0.0 == "authorization" }?.1
        return text?.split(separator: "=").last.map { String($0) }
    }

    @Test func signsObjectAndQueryRequests() {
        var get = AWSRequest(
            method: "GET", host: "examplebucket.s3.amazonaws.com", path: "/test.txt")
        get.headers = [("range", "bytes=0-9")]
        #expect(
            signature(get) == "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41")
        var put = AWSRequest(
            method: "PUT", host: "examplebucket.s3.amazonaws.com", path: "/test$file.text")
        put.headers = [
            ("date", "Fri, 24 May 2013 00:00:00 GMT"),
            ("x-amz-storage-class", "REDUCED_REDUNDANCY"),
        ]
        put.body = Array("Welcome to Amazon S3.".utf8)
        #expect(
            signature(put) == "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd")
        var list = AWSRequest(method: "GET", host: "examplebucket.s3.amazonaws.com", path: "/")
        list.query = [("prefix", "J"), ("max-keys", "2")]
        #expect(
            signature(list) == "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7")
    }

    @Test func pathsAreEncodedOnce() {
        let request = AWSRequest(method: "GET", host: "h", path: "/b/day=1/a+0 ä.json")
        #expect(request.target == "/b/day%3D1/a%2B0%20%C3%A4.json")
    }
}
