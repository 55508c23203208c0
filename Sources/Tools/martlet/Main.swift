import MartletCommands

/// Tests cannot import a statically linked executable, so the commands are in a library.
@main enum Main {
    static func main() { Martlet.main() }
}
