import BrokerCore
import Glibc
import PartitionCells

/// The pthread mutex that guards one partition in a real server, as opposed to a simulation.
///
/// It is recursive for one purpose: a thread that runs out of file descriptors while it holds the
/// lock closes the files of that partition too (`DescriptorRecovery`).
final class PartitionMutex: PartitionLock, @unchecked Sendable {
    // Sendable: the pointer never changes, and the mutex synchronizes itself.
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)

    init() {
        var attributes = pthread_mutexattr_t()
        pthread_mutexattr_init(&attributes)
        pthread_mutexattr_settype(&attributes, Int32(PTHREAD_MUTEX_RECURSIVE))
        let result = pthread_mutex_init(mutex, &attributes)
        pthread_mutexattr_destroy(&attributes)
        precondition(result == 0, "cannot initialize a mutex")
    }

    deinit {
        pthread_mutex_destroy(mutex)
        mutex.deallocate()
    }

    func enter() {
        let result = pthread_mutex_lock(mutex)
        precondition(result == 0, "cannot lock a mutex")
    }

    func leave() {
        let result = pthread_mutex_unlock(mutex)
        precondition(result == 0, "a mutex is unlocked by a thread that does not hold it")
    }

    func tryEnter() -> Bool { pthread_mutex_trylock(mutex) == 0 }
}
