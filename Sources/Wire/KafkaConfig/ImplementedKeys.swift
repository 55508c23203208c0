/// The broker configs that take effect.
public enum ImplementedKeys {
    /// Their names, from the class of each definition.
    public static let all = Set(BrokerConfigs.all.filter { $0.keyClass != .irrelevant }.map(\.name))
}
