public import ConnectCore

/// The available converters, transforms and predicates.
public struct RecordPlugins: Sendable {
    public let converters: PluginTable<any Converter>
    public let headerConverters: PluginTable<any HeaderConverter>
    public let transformations: PluginTable<any Transformation>
    public let predicates: PluginTable<any Predicate>

    /// The built-in plugins.
    public static let builtIn = RecordPlugins(
        converters: ConnectPlugins.converters, headerConverters: ConnectPlugins.headerConverters,
        transformations: ConnectPlugins.transformations, predicates: ConnectPlugins.predicates)

    public init(
        converters: PluginTable<any Converter>,
        headerConverters: PluginTable<any HeaderConverter>,
        transformations: PluginTable<any Transformation>, predicates: PluginTable<any Predicate>
    ) {
        self.converters = converters
        self.headerConverters = headerConverters
        self.transformations = transformations
        self.predicates = predicates
    }
}
