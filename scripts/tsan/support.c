// Linked into programs under ThreadSanitizer, with the linker's --wrap for each function below.

#include <sanitizer/tsan_interface.h>
#include <stdint.h>

// A contended `Mutex` changes its owner in the kernel, called from a library that is not
// instrumented. Without these annotations, each access to its value could be reported as a race.
#define LOCK_SLOW "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define UNLOCK_SLOW "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"
#define METHOD __attribute__((swiftcall))
#define SELF __attribute__((swift_context))

METHOD void real_lock(uint32_t thread, SELF void *mutex) __asm__("__real_" LOCK_SLOW);
METHOD void real_unlock(SELF void *mutex) __asm__("__real_" UNLOCK_SLOW);
METHOD void annotated_lock(uint32_t thread, SELF void *mutex) __asm__("__wrap_" LOCK_SLOW);
METHOD void annotated_unlock(SELF void *mutex) __asm__("__wrap_" UNLOCK_SLOW);

METHOD void annotated_lock(uint32_t thread, SELF void *mutex) {
    real_lock(thread, mutex);
    __tsan_acquire(mutex);
}

METHOD void annotated_unlock(SELF void *mutex) {
    __tsan_release(mutex);
    real_unlock(mutex);
}

// A task whose continuation is resumed before it suspends continues at once. The runtime announces
// the resumption to the sanitizer, but on this path omits the task's side of it.
#define ASYNC __attribute__((swiftasynccall))
#define CONTEXT __attribute__((swift_async_context))

struct continuation;
typedef ASYNC void resumption(CONTEXT struct continuation *context);

// The start of the runtime's ContinuationAsyncContext. Only that path still reads `resume`.
struct continuation {
    void *parent;
    resumption *resume;
    uintptr_t flags;
};

// With this flag, the task may continue on another thread.
enum { SWITCHES_EXECUTOR = 1 << 1 };

METHOD void *swift_task_getCurrent(void);
ASYNC void __real_swift_continuation_await(struct continuation *context);
static _Thread_local resumption *original_resume;

static ASYNC void annotated_resume(CONTEXT struct continuation *context) {
    __tsan_acquire(swift_task_getCurrent());
    return original_resume(context);
}

ASYNC void __wrap_swift_continuation_await(struct continuation *context) {
    if (!(context->flags & SWITCHES_EXECUTOR)) {
        original_resume = context->resume;
        context->resume = annotated_resume;
    }
    return __real_swift_continuation_await(context);
}

// The sanitizer's terabytes of shadow memory count towards RLIMIT_DATA, so a gateway or a Connect
// worker that set its limit could not map any more memory.
int __wrap_mt_limit_memory(uint64_t bytes, uint64_t threads) { return 0; }
