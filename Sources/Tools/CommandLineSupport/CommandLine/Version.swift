/// The version that `--version` prints: Martlet's own, and the Kafka whose protocol it speaks.
package enum Version {
    /// Martlet's version. It ends in `-dev` until the changelog's top section is released.
    package static let martlet = "0.3.0"
    /// The Kafka release whose protocol, formats and tools Martlet implements.
    package static let kafka = "4.4"
    /// The line that `--version` prints.
    package static let text = "martlet \(martlet) (Kafka \(kafka))"
}
