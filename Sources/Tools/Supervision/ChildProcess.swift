import CProcessCalls
import CommandLineSupport
import Foundation
import NIOCore

/// A running add-on, as its parent sees it. Only the thread that started it may use
/// it, and that thread must outlive it: the kernel kills the child when the thread ends.
struct ChildProcess {
    /// How a child ended.
    enum Termination: Equatable, CustomStringConvertible {
        case exited(code: Int32)
        case signaled(Int32)

        var description: String {
            switch self {
            case .exited(let code): "exited with code \(code)"
            case .signaled(let number):
                "was terminated by signal \(number) (\(String(cString: strsignal(number))))"
            }
        }
    }

    let pid: pid_t
    /// A socket to the child. `poll` reports a hang-up on it when the child exits.
    let channel: Int32

    /// Starts `martlet COMMAND` and sends it `input`, which is one line. The input may contain
    /// secrets, which is why it is not passed in arguments or in the environment.
    ///
    /// - Parameters:
    ///   - binary: the path of the program; nil for the running one.
    ///   - listener: a listening socket for the child to accept connections from.
    init(binary: String?, command: String, input: [UInt8], listener: Int32?) throws(IOError) {
        var ends: [Int32] = [-1, -1]
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, type, 0, &ends) == 0 else {
            throw IOError(errnoCode: errno, reason: "socketpair")
        }
        var pid: pid_t = 0
        let error = mt_spawn(binary, command, ends[1], listener ?? -1, &pid)
        close(ends[1])
        guard error == 0 else {
            close(ends[0])
            throw IOError(errnoCode: error, reason: "posix_spawn")
        }
        self.pid = pid
        channel = ends[0]
        // A child that does not receive all of its input exits, and `wait` reports that.
        var lines = LineChannel(channel)
        lines.enqueue(input)
        lines.flush(waiting: true)
    }

    /// Bytes of heap and stack that the child has in memory or in swap; nil without `/proc`.
    var memory: Int? {
        guard let status = try? TextFile.read("/proc/\(pid)/status") else { return nil }
        let kibibytes = status.utf8.split(separator: UInt8(ascii: "\n"))
            .filter { $0.starts(with: "RssAnon:".utf8) || $0.starts(with: "VmSwap:".utf8) }
            .compactMap { Int(Substring($0).filter(\.isNumber)) }
        return kibibytes.reduce(0, +) * 1024
    }

    /// Sends the child a signal.
    func send(signal: Int32) { kill(pid, signal) }

    /// Waits until the child has exited, and releases its resources. Call it exactly once.
    func wait() -> Termination {
        defer { close(channel) }
        var status: Int32 = 0
        while waitpid(pid, &status, 0) < 0, errno == EINTR {}
        let signal = status & 0x7f
        return signal == 0 ? .exited(code: status >> 8 & 0xff) : .signaled(signal)
    }
}
