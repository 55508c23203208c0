#define _GNU_SOURCE
#include "CThreadCalls.h"

#include <errno.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

// `struct sched_attr`, which glibc declares only since 2.41.
struct scheduling {
    uint32_t size;
    uint32_t policy;
    uint64_t flags;
    int32_t niceness;
    uint32_t priority;
    uint64_t slice_ns;
    uint64_t deadline;
    uint64_t period;
};

int mt_schedule_thread(int steps, uint64_t slice_ns) {
    if (sched_getscheduler(0) != SCHED_OTHER) return 0;
    // The kernel clamps the nice value to 19.
    struct scheduling wanted = {
        .size = sizeof wanted,
        .policy = SCHED_OTHER,
        .niceness = getpriority(PRIO_PROCESS, getpid()) + steps,
        .slice_ns = slice_ns,
    };
    return syscall(SYS_sched_setattr, 0, &wanted, 0) == 0 ? 0 : errno;
}
