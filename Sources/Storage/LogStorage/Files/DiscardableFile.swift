/// A file whose space the file system can take back for other files (ADR 45).
package protocol DiscardableFile: StorageFile {
    /// Lets the file system empty this file when a write to another one finds a disk full. All
    /// reads and writes of this file fail from then on. The file closes only when it is released.
    func allowDiscarding()
    /// Whether the file was emptied.
    var isDiscarded: Bool { get }
}
