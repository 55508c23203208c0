import ObjectStoreCore
import Testing

@Suite struct ListingPageTests {
    private func page(_ content: String, isClosed: Bool = true) -> ListingPage? {
        let end = isClosed ? "</ListBucketResult>" : ""
        return ListingPage(Array("<ListBucketResult xmlns=\"urn:s3\">\(content)\(end)".utf8))
    }

    private let last = "<IsTruncated>false</IsTruncated>"

    @Test func readsObjectsPrefixesAndToken() throws {
        let found = try #require(
            page(
                "<Prefix>a/</Prefix><IsTruncated>true</IsTruncated>"
                    + "<NextContinuationToken>x&amp;y</NextContinuationToken>"
                    + "<Contents><Key>a/</Key><Size>0</Size></Contents>"
                    + "<Contents><Key>a/b</Key><Size>7</Size></Contents>"
                    + "<CommonPrefixes><Prefix>a/c/</Prefix></CommonPrefixes>"))
        #expect(found.objects.map(\.key) == ["a/b"] && found.objects.map(\.size) == [7])
        #expect(found.prefixes == ["a/c/"])
        #expect(found.next == "x&y")
    }

    @Test func recognizesArchivedObjects() {
        let entries = ["STANDARD", "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE"].map {
            "<Contents><Key>a</Key><Size>1</Size><StorageClass>\($0)</StorageClass></Contents>"
        }
        let found = page(last + entries.joined())
        #expect(found?.objects.map(\.isArchived) == [false, false, true, true])
    }

    @Test func rejectsWhatMightOmitAnObject() {
        #expect(page(last)?.objects.isEmpty == true)
        #expect(page(last, isClosed: false) == nil)
        #expect(page("") == nil)
        #expect(page("<IsTruncated>true</IsTruncated>") == nil)
        #expect(page(last + "<Contents><Key>a</Key></Contents>") == nil)
        #expect(page(last + "<Contents><Key>a</Key><Size>-1</Size></Contents>") == nil)
        #expect(page(last + "<Contents><Size>1</Size></Contents>") == nil)
        #expect(ListingPage(Array("<html>Sign in</html>".utf8)) == nil)
    }
}
