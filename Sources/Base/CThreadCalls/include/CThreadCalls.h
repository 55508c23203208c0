#ifndef MARTLET_CTHREADCALLS_H
#define MARTLET_CTHREADCALLS_H

#include <stdint.h>

// Linux calls that Swift's Glibc module does not import.

// Sets the calling thread's nice value to `steps` above that of its process, and requests time
// slices of `slice_ns` (Linux 6.12 and later). A thread whose policy is not SCHED_NORMAL is left
// unchanged. Returns 0 or an errno value.
int mt_schedule_thread(int steps, uint64_t slice_ns);

// Returns the descriptor of a new monotonic timer, or -1 and sets errno.
int mt_create_timer(void);

// Makes a timer's descriptor readable after `ms` milliseconds. Returns 0, or -1 and sets errno.
int mt_set_timer(int descriptor, int64_t ms);

#endif
