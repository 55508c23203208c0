import KafkaConfig

/// Reads that leave a setting unchanged if its key has no value.
extension ConfigValues {
    /// Clamps the value to the setting's type.
    func read<Number: FixedWidthInteger>(_ key: ConfigKey<Int64>, _ setting: inout Number) {
        if let value = numberIfSet(key) { setting = Number(clamping: value) }
    }

    func read(_ key: ConfigKey<Bool>, _ setting: inout Bool) { setting = flagIfSet(key) ?? setting }

    func read(_ key: ConfigKey<[String]>, _ setting: inout [String]) {
        setting = listIfSet(key) ?? setting
    }
}
