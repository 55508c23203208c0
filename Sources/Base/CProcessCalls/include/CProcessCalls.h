#ifndef MARTLET_CPROCESSCALLS_H
#define MARTLET_CPROCESSCALLS_H

#include <stdint.h>
#include <sys/types.h>

// Linux calls for processes that Swift's Glibc module does not import. Each result is 0 or an errno
// value.

// The descriptors that a child of `mt_spawn` has besides the standard streams.
enum { MT_CHANNEL_DESCRIPTOR = 3, MT_LISTENER_DESCRIPTOR = 4 };

// Starts `binary` as `martlet COMMAND`. NULL selects the running binary, even if an upgrade has
// replaced its file.
// The child inherits the environment, the working directory, the standard streams, `channel`, and
// `listener` unless that is -1. All other descriptors are closed in the child.
int mt_spawn(const char *binary, const char *command, int channel, int listener, pid_t *child);

// Has the kernel kill this process when the thread that spawned it ends, and names the process.
// Returns ESRCH if `parent` has exited already.
int mt_exit_with_parent(pid_t parent, const char *name);

// Lowers the limit on this process's private writable memory (RLIMIT_DATA) to `bytes` plus the
// stacks of `threads` threads, which the kernel counts even where they are never touched.
int mt_limit_memory(uint64_t bytes, uint64_t threads);

// Limits the number of glibc's allocator arenas, unless the environment has set a limit. Call it
// before starting threads.
void mt_limit_arenas(int count);

#endif
