import MartletClient
import ToolSupport

/// `--metrics`, which `doctor` and `trace` share.
package enum MetricsOption {
    /// The option's definition.
    package static let spec = OptionSpec.value(
        "--metrics", label: "id=host:port",
        help: "The address at which this machine reaches a broker's HTTP listener "
            + "(martlet.admin.listener), such as the local end of a tunnel. May be repeated.",
        isRepeatable: true)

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
                    "--metrics expects a broker ID and an address, such as 2=localhost:9404, "
                        + "not '\(argument)'.")
            }
            addresses[id] = address
        }
        return addresses
    }
}
