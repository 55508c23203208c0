import ToolSupport

extension ToolList {
    /// Runs `martlet` with these arguments in this process, and returns its exit code and output.
    package func capture(_ arguments: String...) -> (code: Int32, out: String, errors: String) {
        let console = Console(captures: true)
        let code = run(["/usr/bin/martlet"] + arguments, console)
        return (code, console.output, console.capturedErrors)
    }
}
