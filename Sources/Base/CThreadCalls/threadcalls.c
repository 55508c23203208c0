#define _GNU_SOURCE
#include "CThreadCalls.h"

#include <errno.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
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

int mt_create_timer(void) { return timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC); }

int mt_set_timer(int descriptor, int64_t ms) {
    struct itimerspec deadline = {.it_value = {ms / 1000, ms % 1000 * 1000000}};
    return timerfd_settime(descriptor, 0, &deadline, 0);
}
