import Testing

@testable import ObjectStoreCore

@Suite struct StoreResponseTests {
    private func error(_ status: Int, _ code: String, _ more: String = "") -> ObjectStoreError {
        let body = "<?xml version=\"1.0\"?>\n\n<Error><Code>\(code)</Code>\(more)</Error>"
        return ObjectStoreError("GET", status: status, body: Array(body.utf8))
    }

    @Test func decodesReferences() {
        let escaped = XMLContent(
            Array("<K>&#34;a&quot;&#x9;&apos;&#39;&amp;lt;&#xD800;&x;</K>".utf8))
        #expect(escaped.element("K") == "\"a\"\t''&lt;&#xD800;&x;")
        #expect(XMLContent(Array("<K>\u{301}a</K>".utf8)).element("K") == "\u{301}a")
        #expect(XMLContent.escaped("a<b&") == "a&lt;b&amp;")
        #expect(XMLContent(Array("<UploadId>x</UploadId>".utf8)).errorCode == nil)
    }

    @Test func classifiesErrors() {
        #expect(error(200, "InternalError").kind == .transient && error(503, "").kind == .transient)
        #expect(error(400, "ExpiredToken").kind == .expiredCredentials)
        #expect(error(403, "SignatureDoesNotMatch").kind == .invalidCredentials)
        #expect(error(403, "AccessDenied").kind == .rejected)
        #expect(error(403, "AccessDenied").isForbidden && !error(404, "NoSuchUpload").isForbidden)
        #expect(error(404, "NoSuchBucket").kind == .missingBucket)
        let moved = error(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>")
        #expect(moved.kind == .wrongRegion && moved.description.hasSuffix("region eu-west-1"))
    }

    @Test func parsesCredentialsWithoutRevealingThem() throws {
        let json =
            #"{"AccessKeyId":"a","SecretAccessKey":"secret","Token":"token","#
            + #""Expiration":"1970-01-01T00:00:02.5+00:00"}"#
        let found = try #require(AWSCredentials(metadataResponse: Array(json.utf8)))
        #expect(found.expiration == 2500 && found.sessionToken == "token" && "\(found)" == "a")
        let undated = #"{"AccessKeyId":"a","SecretAccessKey":"b","Expiration":"soon"}"#
        #expect(AWSCredentials(metadataResponse: Array(undated.utf8)) == nil)
        #expect(AWSCredentials(stsResponse: Array("<Credentials></Credentials>".utf8)) == nil)
    }
}
