import Foundation
import MartletConnect

extension HTTPSink {
    public static func check(_ settings: HTTPSinkSettings) -> [(key: String, error: String)] {
        var errors: [(key: String, error: String)] = []
        func addError(_ key: HTTPSinkSettings.CodingKeys, _ value: String, _ reason: String) {
            let name = key.rawValue
            errors.append((name, "Invalid value \(value) for configuration \(name): \(reason)"))
        }
        func verify(
            _ key: HTTPSinkSettings.CodingKeys, _ value: String,
            _ body: () throws(DataError) -> Void
        ) {
            do throws(DataError) { try body() } catch { addError(key, value, error.description) }
        }
        if !settings.url.isWebAddress {
            addError(
                .url, settings.url,
                "expected http://host/path or https://host/path; variables are allowed only after "
                    + "the host"
            )
        }
        if !settings.tokenURL.isEmpty, !settings.tokenURL.isWebAddress {
            addError(.tokenURL, settings.tokenURL, "expected a URL such as https://host/path")
        }
        verify(.retriedCodes, settings.retriedCodes) { () throws(DataError) in
            _ = try StatusCodes(settings.retriedCodes)
        }
        // Headers may contain secrets, so error messages hide them.
        verify(.headers, "[hidden]") { () throws(DataError) in
            _ = try HeaderList(settings.headers, separator: settings.headerSeparator)
        }
        verify(.tokenHeaders, "[hidden]") { () throws(DataError) in
            _ = try HeaderList(settings.tokenHeaders, separator: settings.tokenHeaderSeparator)
        }
        verify(.replacedPatterns, settings.replacedPatterns) { () throws(DataError) in
            _ = try BodyReplacements(settings)
        }
        switch settings.login.uppercased() {
        case "BASIC" where settings.user.isEmpty:
            addError(.user, "", "auth.type=BASIC requires a username")
        case "OAUTH2" where settings.tokenURL.isEmpty || settings.clientID.isEmpty:
            addError(
                settings.tokenURL.isEmpty ? .tokenURL : .clientID, "",
                "auth.type=OAUTH2 requires oauth2.token.url, oauth2.client.id and "
                    + "oauth2.client.secret"
            )
        default: break
        }
        return errors
    }
}

extension HTTPSinkSettings {
    var options: HTTPOptions {
        var options = HTTPOptions()
        options.connectTimeout = connectTimeout
        options.readTimeout = requestTimeout
        if !proxyHost.isEmpty {
            options.proxy = HTTPProxy(
                host: proxyHost, port: proxyPort == 0 ? 8080 : proxyPort, user: proxyUser,
                password: proxyPassword)
        }
        func optional(_ text: HiddenText) -> HiddenText? { text.text.isEmpty ? nil : text }
        if !trustStore.isEmpty || !keyStore.isEmpty || hostNameCheck.isEmpty {
            var tls = HTTPSecurity()
            tls.trustStore = trustStore.isEmpty ? nil : trustStore
            tls.trustStorePassword = optional(trustStorePassword)
            tls.keyStore = keyStore.isEmpty ? nil : keyStore
            tls.keyStorePassword = optional(keyStorePassword)
            tls.keyPassword = optional(keyPassword)
            tls.verifiesHostName = !hostNameCheck.isEmpty
            options.tls = tls
        }
        return options
    }
}

extension String {
    /// Whether this is an HTTP(S) URL with a fixed host. A host taken from a record would let the
    /// record choose who receives the credentials.
    fileprivate var isWebAddress: Bool {
        guard let scheme = ["http://", "https://"].first(where: { lowercased().hasPrefix($0) })
        else { return false }
        let host = dropFirst(scheme.count).prefix { !"/?#".contains($0) }
        return !host.isEmpty && !host.contains("$") && URL(string: scheme + host) != nil
    }
}
