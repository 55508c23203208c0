import NIOCore
public import NIOSSL

extension NIOSSLClientHandler {
    /// Returns the SNI name for `host`, or `nil` for an IP address, which is also checked against
    /// the certificate but is not valid in SNI.
    public static func name(toAsk host: String) -> String? {
        (try? SocketAddress(ipAddress: host, port: 0)) == nil ? host : nil
    }
}
