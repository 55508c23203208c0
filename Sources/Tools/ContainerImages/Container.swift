import CommandLineSupport

/// The environment and the files of a container, as the entry points of Kafka's images read them.
struct Container {
    let environment: [String: String]
    /// A prefix for the absolute paths that the images use. It is empty except in tests.
    var root = ""

    /// Returns a variable's value; nil if it is unset or empty.
    subscript(name: String) -> String? { environment[name].flatMap { $0.isEmpty ? nil : $0 } }

    /// Returns the first of the images' fixed `paths` that exists.
    func firstExisting(_ paths: [String]) -> String? {
        paths.map { root + $0 }.first(where: TextFile.exists)
    }

    /// Returns a file's contents without trailing newlines, as a shell's `$(cat FILE)` does.
    ///
    /// - Parameter variable: the variable that names the file, for the error message.
    static func secret(at path: String, namedBy variable: String) throws(Failure) -> String {
        var bytes: [UInt8]
        do throws(Failure) { bytes = try TextFile.bytes(path) } catch {
            throw Failure("\(variable): \(error.message)", remedy: error.remedy)
        }
        while bytes.last == UInt8(ascii: "\n") || bytes.last == UInt8(ascii: "\r") {
            bytes.removeLast()
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
