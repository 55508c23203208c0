/// An entry of a bucket listing.
struct StoredObject: Sendable {
    let key: String
    /// The object's size in bytes.
    let size: Int
    /// The ETag, which changes with the content.
    let tag: String

    /// Returns nil if the entry is not an object, such as the directory markers that some tools
    /// create.
    init?(_ entry: S3Response) {
        guard let key = entry.element("Key"), !key.hasSuffix("/"),
            let size = entry.element("Size").flatMap({ Int($0) }),
            let tag = entry.element("ETag")
        else { return nil }
        self.init(key: key, size: size, tag: tag)
    }

    init(key: String, size: Int, tag: String) {
        (self.key, self.size, self.tag) = (key, size, tag)
    }
}
