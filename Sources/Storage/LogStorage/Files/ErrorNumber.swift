/// Linux's values of `errno`, which a core cannot import from the C library.
public enum ErrorNumber {
    /// The failure is not that of a system call.
    public static let none: Int32 = 0
    /// ENOENT
    public static let notFound: Int32 = 2
    /// EIO
    public static let inputOutput: Int32 = 5
    /// EBADF
    public static let badDescriptor: Int32 = 9
    /// EAGAIN
    public static let wouldBlock: Int32 = 11
    /// EEXIST
    public static let exists: Int32 = 17
    /// ENOTDIR
    public static let notDirectory: Int32 = 20
    /// ENFILE
    public static let systemFileLimit: Int32 = 23
    /// EMFILE
    public static let processFileLimit: Int32 = 24
    /// EFBIG
    public static let fileTooLarge: Int32 = 27
    /// ENOSPC
    public static let noSpace: Int32 = 28
    /// ENOTEMPTY
    public static let notEmpty: Int32 = 39
    /// EDQUOT
    public static let quotaExceeded: Int32 = 122
}
