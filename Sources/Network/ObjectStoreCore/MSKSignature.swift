import KafkaText

/// The signed requests with which a client authenticates to Amazon MSK with IAM.
package struct MSKSignature {
    private let signature: Signature
    private let region: String
    private let now: Int64

    /// - Parameter now: milliseconds since 1970-01-01 UTC.
    package init(credentials: AWSCredentials, region: String, now: Int64) {
        signature = Signature(credentials: credentials, region: region, service: "kafka-cluster")
        self.region = region
        self.now = now
    }

    /// Returns the region in the host name of a provisioned or serverless cluster's broker, such
    /// as `b-1.shop.c2.kafka.eu-west-1.amazonaws.com`. Returns nil for any other name.
    package static func region(ofBroker host: String) -> String? {
        var labels = host.lowercased().split(separator: ".").map { String($0) }
        if labels.last == "cn" { labels.removeLast() }
        guard labels.count > 4, labels.suffix(2) == ["amazonaws", "com"] else { return nil }
        let region = labels[labels.count - 3]
        // Names such as `BUCKET.s3-eu-west-1.amazonaws.com` belong to other services' customers.
        let area = region.prefix { $0 != "-" }
        guard ["kafka", "kafka-serverless"].contains(labels[labels.count - 4]),
            ServiceEndpoint.isValidRegion(region), area.allSatisfy(\.isLetter),
            region.last?.isNumber == true
        else { return nil }
        return region
    }

    /// Returns the message of the mechanism AWS_MSK_IAM for one broker.
    package func message(for host: String) -> String {
        var object = JSONObject([
            ("version", .string("2020_10_22")), ("host", .string(host)),
            ("user-agent", .string("martlet")),
        ])
        for (name, value) in request(to: host).query { object[name.lowercased()] = .string(value) }
        return JSONValue.object(object).description
    }

    /// The token for OAUTHBEARER, which is valid for every cluster in the region.
    package var bearerToken: String {
        let host = "kafka.\(region).amazonaws.com"
        let url = "https://\(host)\(request(to: host).target)&User-Agent=martlet"
        return Base64.encode(Array(url.utf8), as: .urlSafeUnpadded)
    }

    private func request(to host: String) -> AWSRequest {
        var request = AWSRequest(method: "GET", host: host, path: "/")
        request.query = [("Action", "kafka-cluster:Connect")]
        return signature.presigned(request, validSeconds: 900, now: now)
    }
}
