import BrokerCore
import KafkaConfig
import KafkaCredentials
import KafkaSecurity
import KafkaText

/// The JAAS configuration of one mechanism on one listener.
///
/// As in Kafka, it is the first of `listener.name.NAME.MECHANISM.sasl.jaas.config`, the entry
/// `NAME.KafkaServer` of the JAAS file, and the entry `KafkaServer`.
struct ListenerJAAS {
    /// Empty if there is no such configuration.
    let modules: [JAASFile.Module]
    /// Where the modules are, or can be added, for error messages.
    let origin: String
    let properties: JavaSystemProperties

    /// - Throws: `NodeError` for invalid syntax or a custom login module. It omits the text, which
    ///   contains passwords.
    init(
        _ values: MechanismValues, listener: String, _ properties: JavaSystemProperties
    ) throws(NodeError) {
        self.properties = properties
        let key = values.prefix + "sasl.jaas.config"
        if let text = values.text(.saslJaasConfig) {
            origin = key
            do throws(DataError) { modules = [try JAASFile.Module(property: text)] } catch {
                throw NodeError(
                    "\(key) is not valid: \(error). Use the form LoginModule required "
                        + "NAME=\"VALUE\" …; including the final semicolon")
            }
        } else {
            origin = properties.jaasFilePath.map { "the entry KafkaServer of \($0)" } ?? key
            let entries = [listener.lowercased() + ".KafkaServer", "KafkaServer"]
            do throws(SaslSettingError) { modules = try properties.loginModules(entries) } catch {
                throw NodeError("\(error)")
            }
        }
        if let name = modules.customClass {
            throw NodeError(
                "\(origin) names the login module \(name), but custom Java classes are not "
                    + "supported: use PlainLoginModule, ScramLoginModule, OAuthBearerLoginModule "
                    + "or Krb5LoginModule")
        }
    }

    /// Returns the options of the first module for `mechanism`, or `nil` if there is none.
    func options(of mechanism: SaslServerMechanism) -> UTF8Dictionary<String>? {
        modules.first { $0.isFor(mechanism) }?.options
    }

    /// The PLAIN users' passwords from the options `user_NAME`. The first module that has a user
    /// decides.
    var passwords: UTF8Dictionary<Secret> {
        var passwords = UTF8Dictionary<Secret>()
        for module in modules.reversed() where module.isFor(.plain) {
            for (option, value) in module.options {
                guard let user = option.droppingBytePrefix("user_") else { continue }
                passwords[String(user)] = Secret(value)
            }
        }
        return passwords
    }
}

/// The settings for authenticating clients with Kerberos.
struct KerberosSettings: Sendable {
    /// The file with the service's key.
    let keytab: String
    let names: KerberosNames

    /// - Throws: `NodeError` if a required option of Java's `Krb5LoginModule` is missing.
    init(_ values: MechanismValues, _ jaas: ListenerJAAS) throws(NodeError) {
        guard let options = jaas.options(of: .gssapi), let principal = options["principal"],
            options["keyTab"] != nil || options["useKeyTab"]?.lowercased() == "true"
        else {
            throw NodeError(
                "GSSAPI requires a keytab and a service principal: set \(jaas.origin) to "
                    + "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true "
                    + "storeKey=true keyTab=\"FILE\" principal=\"kafka/HOST@REALM\";")
        }
        keytab = KerberosClientSettings.keytab(in: options)
        names = try KerberosNames(
            values.list(.saslKerberosPrincipalToLocalRules),
            realm: try Self.defaultRealm(principal, jaas.properties))
    }

    /// Returns the realm that the rule `DEFAULT` covers. It is the principal's own, unless Java's
    /// system properties configure Kerberos or the principal has none.
    private static func defaultRealm(
        _ principal: String, _ properties: JavaSystemProperties
    ) throws(NodeError) -> String {
        if let realm = properties["java.security.krb5.realm"] { return realm }
        let own = principal.splitScalars(separator: "@").dropFirst().last.map { String($0) }
        if let own, properties["java.security.krb5.conf"] == nil { return own }
        let configured: String?
        do throws(DataError) { configured = try KerberosLibrary(properties).defaultRealm } catch {
            throw NodeError("\(error)")
        }
        guard let realm = configured ?? own else {
            throw NodeError(
                "the Kerberos principal \(principal) has no realm: add @REALM to it, or set "
                    + "default_realm in krb5.conf")
        }
        return realm
    }
}
