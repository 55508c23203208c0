import CommandLineSupport
import PosixFiles

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

extension ToolList {
    /// Prepares the process, runs the tool that its command line names, and exits.
    package func runAsProcess() -> Never {
        // Ignore SIGPIPE: tools detect a closed pipe themselves.
        signal(SIGPIPE, SIG_IGN)
        unmapRelocations()
        let console = Console()
        do {
            try OpenFileLimit.raiseToHardLimit()
        } catch {
            console.error("Cannot raise the limit on open files: \(error)")
        }
        exit(run(CommandLine.arguments, console))
    }
}
