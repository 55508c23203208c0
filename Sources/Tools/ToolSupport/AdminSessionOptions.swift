// Every tool that connects to a cluster uses the session and the command line.
@_exported import BlockingAdmin
@_exported import CommandLineSupport

extension AdminSession {
    /// Creates a session for `--bootstrap-server` or, if the tool supports it,
    /// `--bootstrap-controller`. Applies the settings of `--command-config`, including TLS and
    /// SASL.
    ///
    /// - Parameters:
    ///   - option: the tool's name for `--bootstrap-server`.
    ///   - id: the client ID that brokers use for logs and quotas, unless the settings specify one.
    ///   - timeout: the timeout of each call in milliseconds, which overrides the settings.
    package convenience init(
        _ options: ParsedOptions, of option: String = "--bootstrap-server", id: String,
        timeout: Int? = nil
    ) throws {
        let controllers = options.value("--bootstrap-controller")
        if controllers != nil { try options.forbid("--bootstrap-controller", with: [option]) }
        let servers: String =
            if let controllers { controllers } else { try options.required(option) }
        let properties = try options.value("--command-config").map {
            try ClientOptions.properties($0)
        }
        try self.init(
            servers: servers, areControllers: controllers != nil, properties ?? [:], id: id,
            timeout: timeout)
    }
}
