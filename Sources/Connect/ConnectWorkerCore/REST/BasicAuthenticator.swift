public import KafkaConfig
import KafkaSecurity
import KafkaText

/// Authenticates REST requests as Kafka's `BasicAuthSecurityRestExtension` does with its
/// `PropertyFileLoginModule`.
public struct BasicAuthenticator: Sendable {
    /// The name of the extension in `rest.extension.classes`.
    static let className = package + "BasicAuthSecurityRestExtension"
    private static let package = "org.apache.kafka.connect.rest.basic.auth.extension."
    private static let loginModule = package + "PropertyFileLoginModule"

    /// A digest of each `user:password`. Digests have one length, so comparing them in full takes
    /// the same time for any credentials.
    private var digests: [[UInt8]] = []

    /// Reads the JAAS file that `KAFKA_OPTS` names, and the credentials files that it lists.
    ///
    /// - Throws: `ConfigError` for a file that is missing or malformed, for any other login module,
    ///   and for a credentials file without users, with which Kafka accepts every request.
    public init(environment: [String: String], files: any ConfigFiles) throws(ConfigError) {
        let properties = JavaSystemProperties(environment: environment)
        guard let path = properties.jaasFilePath else {
            throw Self.invalid(
                "Basic authentication requires a JAAS file: set "
                    + "KAFKA_OPTS=-Djava.security.auth.login.config=PATH"
            )
        }
        let text = try Self.read(path, files)
        let modules: [JAASFile.Module]
        do throws(DataError) {
            modules = try JAASFile(text, properties: properties).modules(for: "KafkaConnect")
        } catch { throw Self.invalid("Invalid JAAS file \(path): \(error)") }
        guard !modules.isEmpty else {
            throw Self.invalid("The JAAS file \(path) has no KafkaConnect entry: add one")
        }
        // Accept the users of all listed modules, whatever their control flags (`required`, …): in
        // Kafka, JAAS ignores a `PropertyFileLoginModule` that rejects a user.
        for module in modules {
            guard module.className.hasSameBytes(as: Self.loginModule) else {
                throw Self.invalid(
                    "The login module \(module.className) in \(path) is not supported: use "
                        + Self.loginModule)
            }
            guard let file = module.options["file"], !file.javaTrimmed.isEmpty else {
                throw Self.invalid("The login module in \(path) needs the option file=\"PATH\"")
            }
            digests += try Self.digests(in: file, files)
        }
    }

    /// Returns whether an `Authorization` header holds the Basic credentials of a known user. The
    /// name and password are compared byte for byte.
    public func accepts(_ authorization: String?) -> Bool {
        guard let header = authorization?.utf8,
            String(decoding: header.prefix(6), as: UTF8.self).lowercased() == "basic "
        else { return false }
        let encoded = String(decoding: header.dropFirst(6), as: UTF8.self)
        let padding = String(repeating: "=", count: -encoded.utf8.count & 3)
        guard let credentials = Base64.decode(encoded + padding) else { return false }
        let given = Self.digest(credentials)
        return digests.count { zip($0, given).reduce(0) { $0 | $1.0 ^ $1.1 } == 0 } > 0
    }

    private static func digests(
        in path: String, _ files: any ConfigFiles
    ) throws(ConfigError) -> [[UInt8]] {
        let text = try read(path, files)
        let entries: [PropertiesFile.Entry]
        do throws(PropertiesError) { entries = try PropertiesFile.parse(text) } catch {
            throw invalid("The credentials file \(path) is malformed in line \(error.line)")
        }
        // Skip user names that are empty or contain a colon. In Basic credentials the first colon
        // ends the name, so the latter could never authenticate.
        let users = UTF8Dictionary(entries.map { ($0.key, $0.value) })
            .filter { !$0.key.isEmpty && !$0.key.utf8.contains(UInt8(ascii: ":")) }
        guard !users.isEmpty else {
            throw invalid("The credentials file \(path) has no users: add a line user=password")
        }
        return users.sortedByKey().map { digest(Array("\($0.key):\($0.value)".utf8)) }
    }

    private static func digest(_ credentials: [UInt8]) -> [UInt8] {
        ScramHash.sha256.code(of: credentials, key: Array(className.utf8))
    }

    private static func read(
        _ path: String, _ files: any ConfigFiles
    ) throws(ConfigError) -> String {
        do throws(ConfigError) { return try files.text(of: path) } catch {
            throw invalid(error.description)
        }
    }

    private static func invalid(_ reason: String) -> ConfigError {
        .invalidValue(name: "rest.extension.classes", value: className, reason: reason)
    }
}
