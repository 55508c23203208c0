/// The `ssl.*` keys that select Java code to run a handshake or to check certificates.
public enum JavaTLSPlugIns {
    /// The values whose behavior Martlet implements, by key.
    private static let builtIn: [(key: String, values: [String])] = [
        (
            "ssl.engine.factory.class",
            ["org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"]
        ),
        ("ssl.provider", ["SunJSSE"]),
        ("ssl.keymanager.algorithm", ["SunX509", "NewSunX509", "PKIX"]),
        ("ssl.trustmanager.algorithm", ["PKIX", "SunPKIX", "SunX509", "X509", "X.509"]),
    ]

    /// Checks that none of these keys selects a custom implementation.
    ///
    /// - Parameter value: returns the value of a key, or `nil` if it is not set.
    /// - Throws: `StoreError` naming the key, its value and the remedy.
    public static func check(_ value: (String) -> String?) throws(StoreError) {
        for key in ["ssl.keystore.type", "ssl.truststore.type"]
        where value(key)?.uppercased() == "PKCS11" {
            throw StoreError(
                "\(key) is set to PKCS11, but hardware security modules are not supported: use a "
                    + "PEM, PKCS12 or JKS file")
        }
        for (key, values) in builtIn {
            guard let name = value(key), !name.isEmpty,
                !values.contains(where: { $0.lowercased() == name.lowercased() })
            else { continue }
            throw StoreError(
                "\(key) is set to \(name), but custom Java classes are not supported: its "
                    + "certificate checks would be skipped. Remove \(key) from the "
                    + "configuration, and set ssl.keystore.* and ssl.truststore.*")
        }
    }
}
