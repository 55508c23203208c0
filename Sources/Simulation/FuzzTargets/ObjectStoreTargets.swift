import ObjectStoreCore

/// Fuzz targets for the responses of object stores and credential services, and for AWS profiles.
let objectStoreTargets = [
    FuzzTarget("aws-response", fuzzResponse), FuzzTarget("aws-profiles", fuzzProfiles),
]

private func fuzzResponse(_ bytes: RawSpan) {
    let body = bytes.toArray()
    for entry in XMLContent(body).elements("Contents") {
        require(StoredObject(entry)?.size ?? 0 >= 0, "an object has a negative size")
    }
    if let page = ListingPage(body) {
        require(page.objects.allSatisfy { $0.size >= 0 }, "a listed object has a negative size")
        require(page.next?.isEmpty != true, "a listing has an empty continuation token")
    }
    for credentials in [AWSCredentials(stsResponse: body), AWSCredentials(metadataResponse: body)] {
        require(credentials?.accessKey.isEmpty != true, "credentials have no access key")
    }
    let error = ObjectStoreError("GET", status: 503, body: body)
    require(!error.description.isEmpty, "an error has no description")
    let text = String(decoding: body, as: UTF8.self)
    let again = XMLContent(Array("<a>\(XMLContent.escaped(text))</a>".utf8)).element("a")
    require(again?.utf8.elementsEqual(text.utf8) == true, "text changed in a round trip")
}

/// Checks that the search ends for any profiles, with a source or a reason.
private func fuzzProfiles(_ bytes: RawSpan) {
    let text = String(decoding: bytes.toArray(), as: UTF8.self)
    let search = CredentialSearch(
        environment: [:], profiles: Profiles(config: text, credentials: text), region: "us-east-1")
    do throws(ObjectStoreError) { _ = try search.source(of: .profile) } catch {
        require(!error.description.isEmpty, "profiles were rejected without a reason")
    }
}
