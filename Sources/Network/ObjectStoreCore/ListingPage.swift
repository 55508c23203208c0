/// One page of the response to ListObjectsV2.
///
/// Callers conclude from a listing that an object does not exist, so an incomplete or malformed
/// page is never accepted in part.
package struct ListingPage: Sendable {
    /// The keys and sizes in bytes, without the directory markers that some tools create. An
    /// archived object is in a storage class that cannot be read directly.
    package private(set) var objects: [(key: String, size: Int, isArchived: Bool)] = []
    /// The common prefixes, if the request had a delimiter.
    package private(set) var prefixes: [String] = []
    /// The continuation token; `nil` on the last page.
    package private(set) var next: String?

    /// Parses a response body in linear time. Returns `nil` if it is not a complete listing.
    package init?(_ body: [UInt8]) {
        let content = XMLContent(body)
        guard content.closes("ListBucketResult") else { return nil }
        for entry in content.elements("Contents") {
            guard let key = entry.element("Key") else { return nil }
            if key.utf8.last == UInt8(ascii: "/") { continue }
            guard let size = entry.element("Size").flatMap({ Int($0) }), size >= 0 else {
                return nil
            }
            let isArchived = ["GLACIER", "DEEP_ARCHIVE"].contains(entry.element("StorageClass"))
            objects.append((key, size, isArchived))
        }
        for entry in content.elements("CommonPrefixes") {
            let found = entry.elements("Prefix").map(\.text)
            guard !found.isEmpty else { return nil }
            prefixes += found
        }
        switch content.element("IsTruncated") {
        case "true":
            guard let token = content.element("NextContinuationToken"), !token.isEmpty else {
                return nil
            }
            next = token
        case "false": break
        default: return nil
        }
    }
}
