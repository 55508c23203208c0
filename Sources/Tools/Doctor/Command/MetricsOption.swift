import MartletClient
import ToolSupport

/// `--metrics`, which `doctor` and `trace` share.
package enum MetricsOption {
    /// The option's definition.
    package static let spec = OptionSpec.value(
        "--metrics", label: "id=host:port",
        help: "Where the HTTP listener of a broker (martlet.admin.listener) is reached from here, "
            + "such as a tunnel's end. May be repeated.", isRepeatable: true)

    /// Returns the addresses given with `--metrics`, by broker.
    package static func addresses(_ options: ParsedOptions) throws(Failure) -> [Int32:
        BrokerAddress]
    {
        var addresses: [Int32: BrokerAddress] = [:]
        for argument in options.values("--metrics") {
            let parts = argument.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, let id = Int32(parts[0]),
                let address = try? BrokerAddress.list(String(parts[1])).first
            else {
                throw Failure.usage(
                    "--metrics wants a broker's id and an address, 2=localhost:9404, not "
                        + "'\(argument)'.")
            }
            addresses[id] = address
        }
        return addresses
    }
}
