/// Determines which requests a read-only gateway serves, for all of its APIs.
package enum ReadOnlyRules {
    /// The POST routes that change nothing; `*` is any segment. A route that is not listed here is
    /// rejected, so a new one is safe by default.
    private static let queries = [
        "console/api/topics/*/search", "console/api/groups/*/plan", "console/api/rebalance/plan",
        "console/api/subjects/*/check", "console/api/encode", "subjects/*",
        "compatibility/subjects/*/versions", "compatibility/subjects/*/versions/*",
    ].map { $0.split(separator: "/") }

    /// - Parameter path: the path as it was sent, without the gateway's prefix.
    /// - Throws: 403 for a request that may change something.
    package static func check(_ method: String, _ path: String) throws(RESTError) {
        if ["GET", "HEAD", "OPTIONS"].contains(method) { return }
        var parts = path.utf8.split(separator: UInt8(ascii: "/")).map(Substring.init)
        // A context may precede any path of the schema registry.
        if parts.first == "contexts" { parts = Array(parts.dropFirst(2)) }
        let isQuery = queries.contains { $0.elementsEqual(parts) { $0 == "*" || $0 == $1 } }
        guard method != "POST" || !isQuery else { return }
        throw RESTError(
            403,
            "This gateway is read-only (martlet.gateway.read.only or --read-only). Make the change "
                + "with the martlet command or a Kafka client")
    }
}
