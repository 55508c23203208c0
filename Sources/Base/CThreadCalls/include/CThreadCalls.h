#ifndef MARTLET_CTHREADCALLS_H
#define MARTLET_CTHREADCALLS_H

#include <stdint.h>

// Calls of Linux that Swift's Glibc module does not show.

// Makes the calling thread nicer than its process by `steps`, and asks for time slices of `slice_ns`
// (Linux 6.12 and later). A thread under another policy than the normal one stays as it is.
// Returns 0, or the system's error.
int mt_schedule_thread(int steps, uint64_t slice_ns);

#endif
