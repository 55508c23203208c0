extension OptionSpec {
    /// The `-daemon` flag of Kafka's start scripts, which is parsed only to be rejected.
    package static let daemon = OptionSpec.flag(
        "-daemon", help: "Not supported: use a service manager.", isHidden: true)
}

extension ParsedOptions {
    /// Throws if `-daemon` is given.
    package func rejectDaemon() throws(Failure) {
        guard has("-daemon") else { return }
        throw Failure(
            "-daemon is not supported.", remedy: "Run martlet under systemd, nohup or '&'.")
    }
}
