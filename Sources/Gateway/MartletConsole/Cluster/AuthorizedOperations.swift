import KafkaSecurity

extension Int32 {
    /// Returns whether these authorized operations (KIP-430) include `operation`; true if the
    /// broker did not report them.
    package func allow(_ operation: ACLOperation) -> Bool {
        self == .min || self & 1 << operation.rawValue != 0
    }
}
