import KafkaText

/// The file system access that config providers need.
public protocol ConfigFiles: Sendable {
    /// Returns the contents of a file.
    ///
    /// - Throws: `ConfigError` with the path and the reason that it cannot be read.
    func text(of path: String) throws(ConfigError) -> String
    /// Returns the absolute path with symbolic links resolved, or `nil` if it does not exist.
    func realPath(_ path: String) -> String?
    /// Returns whether `path` exists and is a file rather than a directory.
    func isFile(_ path: String) -> Bool
}

extension BrokerConfig {
    /// Returns the configs with their provider variables resolved, for tools that read only a few
    /// keys of a `server.properties`.
    ///
    /// - Throws: `ConfigError` for an unknown provider class or an unreadable file.
    public static func resolve(
        _ configs: [String: String], files: any ConfigFiles, environment: [String: String]
    ) throws(ConfigError) -> [String: String] {
        var providers = try ConfigProviders(configs, files: files, environment: environment)
        return try providers.resolve(configs)
    }
}

/// Resolves `${provider:path:key}` and `${provider:key}` variables (KIP-297, KIP-421) from
/// properties files, from directories with one file per value, and from the environment.
struct ConfigProviders {
    private enum Provider {
        case file(AllowedPaths)
        case directory(AllowedPaths)
        case environment(AllowedVariables)
    }

    private var providers: [String: Provider] = [:]
    private let files: any ConfigFiles
    private let environment: [String: String]
    /// Warnings about variables that could not be resolved, one sentence each.
    private(set) var warnings: [String] = []
    /// The variables that were left unchanged, and the keys that have them.
    private(set) var unresolved: [(name: String, variable: String)] = []

    private static let key = "config.providers"
    private static let package = "org.apache.kafka.common.config.provider."

    /// Creates the providers listed in `config.providers`.
    ///
    /// - Throws: `ConfigError` for a class other than the three built-in ones, or for invalid
    ///   parameters.
    init(
        _ configs: [String: String], files: any ConfigFiles, environment: [String: String]
    ) throws(ConfigError) {
        self.files = files
        self.environment = environment
        for name in (configs[Self.key] ?? "").commaSeparated where !name.isEmpty {
            let classKey = "\(Self.key).\(name).class"
            guard let className = configs[classKey]?.javaTrimmed, !className.isEmpty else {
                warnings.append("\(Self.key) lists \(name), but \(classKey) is not set")
                continue
            }
            let parameters = "\(Self.key).\(name).param."
            let paths = parameters + AllowedPaths.parameter
            switch className {
            case Self.package + "FileConfigProvider":
                providers[name] = .file(try AllowedPaths(configs[paths], paths, files))
            case Self.package + "DirectoryConfigProvider":
                providers[name] = .directory(try AllowedPaths(configs[paths], paths, files))
            case Self.package + "EnvVarConfigProvider":
                let pattern = parameters + AllowedVariables.parameter
                providers[name] = .environment(try AllowedVariables(configs[pattern], pattern))
            default:
                throw .invalidValue(
                    name: classKey, value: className,
                    reason:
                        "The supported providers are FileConfigProvider, DirectoryConfigProvider "
                        + "and EnvVarConfigProvider in \(Self.package.dropLast())")
            }
        }
    }

    /// Returns the configs with every resolvable variable replaced.
    ///
    /// - Throws: `ConfigError` for an unreadable file, or for an environment variable with a path.
    mutating func resolve(_ configs: [String: String]) throws(ConfigError) -> [String: String] {
        var resolved = configs
        for name in configs.keys.sorted() where !name.hasPrefix(Self.key) {
            guard let text = configs[name] else { continue }
            resolved[name] = try resolve(text, of: name)
        }
        return resolved
    }

    private mutating func resolve(
        _ text: String, of name: String
    ) throws(ConfigError) -> String {
        var result = ""
        var rest = text[...]
        while let start = rest.firstIndex(of: "$") {
            result += rest[..<start]
            rest = rest[start...]
            guard let variable = Variable(rest) else {
                result += "$"
                rest.removeFirst()
                continue
            }
            let whole = rest[..<variable.end]
            rest = rest[variable.end...]
            if let provider = providers[variable.provider] {
                let value = try lookUp(variable, in: provider)
                if value == nil {
                    unresolved.append((name, String(whole)))
                    warnings.append(
                        "\(name): the config provider has no value for \(whole), so the variable "
                            + "is left unresolved")
                }
                result += value ?? String(whole)
            } else {
                unresolved.append((name, String(whole)))
                result += whole
            }
        }
        return result + rest
    }

    /// Returns the value of one variable; `nil` if it has none or its provider may read anything.
    func restricted(_ reference: String) throws(ConfigError) -> String? {
        guard let variable = Variable(reference[...]), let provider = providers[variable.provider]
        else { return nil }
        switch provider {
        case .file(let allowed), .directory(let allowed):
            return allowed.isRestricted ? try lookUp(variable, in: provider) : nil
        case .environment(let allowed):
            return allowed.isRestricted ? try lookUp(variable, in: provider) : nil
        }
    }

    /// Returns the real path of a file under some provider's `allowed.paths`, or else `nil`.
    func restrictedPath(_ path: String) -> String? {
        for provider in providers.values {
            switch provider {
            case .file(let allowed), .directory(let allowed):
                if allowed.isRestricted, let real = allowed.allowedPath(path, files) { return real }
            case .environment: break
            }
        }
        return nil
    }

    private func lookUp(
        _ variable: Variable, in provider: Provider
    ) throws(ConfigError) -> String? {
        let key = variable.key
        switch provider {
        case .file(let allowed):
            guard !variable.path.isEmpty, let path = allowed.allowedPath(variable.path, files)
            else {
                return nil
            }
            return try properties(of: path).last { $0.key == key }?.value
        case .directory(let allowed):
            guard !variable.path.isEmpty, let path = allowed.allowedPath(variable.path, files),
                !key.isEmpty, !key.contains("/"), files.isFile("\(path)/\(key)")
            else { return nil }
            return try files.text(of: "\(path)/\(key)")
        case .environment(let allowed):
            guard variable.path.isEmpty else {
                throw .invalidValue(
                    name: Self.key, value: variable.path,
                    reason: "An environment variable reference must not have a path; write "
                        + "${provider:NAME}")
            }
            return allowed.contains(key) ? environment[key] : nil
        }
    }

    private func properties(of path: String) throws(ConfigError) -> [PropertiesFile.Entry] {
        let text = try files.text(of: path)
        do throws(PropertiesError) {
            return try PropertiesFile.parse(text)
        } catch {
            throw .conflict("\(Self.key): cannot parse \(path): \(error)")
        }
    }
}

extension LinkConfigs {
    /// Returns whether a value consists of exactly one variable.
    package static func isReference(_ value: String) -> Bool {
        Variable(value[...])?.end == value.endIndex
    }
}

/// A `${provider:path:key}` or `${provider:key}` variable at the start of a string.
private struct Variable {
    let provider: String
    /// The path, or empty if there is none.
    let path: String
    let key: String
    /// The index after the closing brace.
    let end: Substring.Index

    init?(_ text: Substring) {
        guard text.hasPrefix("${"), let brace = text.firstIndex(of: "}") else { return nil }
        let parts = text[..<brace].dropFirst(2)
            .split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count > 1 else { return nil }
        provider = String(parts[0])
        path = parts.count > 2 ? String(parts[1]) : ""
        key = String(parts[parts.count - 1])
        end = text.index(after: brace)
    }
}

/// `allowed.paths`: the paths under which a provider may read. If it is unset, all paths are
/// allowed.
private struct AllowedPaths {
    static let parameter = "allowed.paths"
    private var roots: [String]?

    var isRestricted: Bool { roots != nil }

    /// - Throws: `ConfigError` for a path that is relative or does not exist.
    init(_ text: String?, _ name: String, _ files: any ConfigFiles) throws(ConfigError) {
        guard let text, !text.javaTrimmed.isEmpty else { return }
        var roots: [String] = []
        for path in text.commaSeparated {
            guard path.hasPrefix("/"), let root = files.realPath(path) else {
                throw .invalidValue(
                    name: name, value: path, reason: "Each entry must be an existing absolute path")
            }
            roots.append(root)
        }
        self.roots = roots
    }

    /// Returns the path to read, or `nil` if it is outside the allowed paths.
    func allowedPath(_ path: String, _ files: any ConfigFiles) -> String? {
        guard let roots else { return path }
        guard let real = files.realPath(path) else { return nil }
        return roots.contains { real == $0 || real.hasPrefix($0 == "/" ? $0 : $0 + "/") }
            ? real : nil
    }
}

/// `allowlist.pattern`: a regular expression that an environment variable's whole name must match.
private struct AllowedVariables {
    static let parameter = "allowlist.pattern"
    private var pattern: JavaBacktrackingPattern?

    var isRestricted: Bool { pattern != nil }

    /// - Throws: `ConfigError` for an invalid regular expression.
    init(_ text: String?, _ name: String) throws(ConfigError) {
        guard let text else { return }
        do {
            pattern = try JavaBacktrackingPattern(text)
        } catch {
            throw .invalidValue(
                name: name, value: text, reason: "Invalid regular expression: \(error)")
        }
    }

    func contains(_ variable: String) -> Bool {
        guard let pattern else { return true }
        return pattern.matches(variable) == true
    }
}
