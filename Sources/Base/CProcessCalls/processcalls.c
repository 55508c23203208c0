#define _GNU_SOURCE
#include "CProcessCalls.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

// Without /proc, as in a bare chroot, fall back to the path that started this process.
static const char *own_binary(void) {
    return access("/proc/self/exe", X_OK) == 0 ? "/proc/self/exe"
                                               : (const char *)getauxval(AT_EXECFN);
}

// Spawns with `sources` as descriptors 3 and up. None of them may be among the targets.
static int spawn(const char *binary, const char *command, const int *sources, int count,
                 pid_t *child) {
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none);
    posix_spawn_file_actions_init(&actions);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    int error = posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    for (int i = 0; i < count && !error; i++) {
        error = posix_spawn_file_actions_adddup2(&actions, sources[i], MT_CHANNEL_DESCRIPTOR + i);
    }
    // An inherited client socket or log file would stay open after the node has closed it.
    if (!error) {
        error = posix_spawn_file_actions_addclosefrom_np(&actions, MT_CHANNEL_DESCRIPTOR + count);
    }
    char *arguments[] = {"martlet", (char *)command, NULL};
    if (!error) error = posix_spawn(child, binary, &actions, &attributes, arguments, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

int mt_spawn(const char *binary, const char *command, int channel, int listener, pid_t *child) {
    const int given[] = {channel, listener};
    int sources[2];
    int count = 0, error = 0;
    while (count < (listener < 0 ? 1 : 2) && !error) {
        sources[count] = fcntl(given[count], F_DUPFD_CLOEXEC, MT_LISTENER_DESCRIPTOR + 1);
        if (sources[count] < 0) error = errno; else count++;
    }
    if (!error) error = spawn(binary ? binary : own_binary(), command, sources, count, child);
    while (count > 0) close(sources[--count]);
    return error;
}

int mt_exit_with_parent(pid_t parent, const char *name) {
    // Swift's backtracer is a child of a crashing process, and can outlive it. The parent would
    // not see the hang-up while the backtracer has the channel open.
    for (int inherited = MT_CHANNEL_DESCRIPTOR; inherited <= MT_LISTENER_DESCRIPTOR; inherited++) {
        fcntl(inherited, F_SETFD, FD_CLOEXEC);
    }
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || prctl(PR_SET_NAME, name) != 0) return errno;
    return getppid() == parent ? 0 : ESRCH;
}

int mt_limit_memory(uint64_t bytes, uint64_t threads) {
    pthread_attr_t attributes;
    size_t stack;
    int error = pthread_getattr_default_np(&attributes);
    if (error) return error;
    pthread_attr_getstacksize(&attributes, &stack);
    pthread_attr_destroy(&attributes);
    struct rlimit limit;
    if (getrlimit(RLIMIT_DATA, &limit) != 0) return errno;
    rlim_t wanted = bytes + threads * stack;
    if (wanted >= limit.rlim_cur) return 0;
    limit.rlim_cur = wanted;
    return setrlimit(RLIMIT_DATA, &limit) == 0 ? 0 : errno;
}

void mt_limit_arenas(int count) {
#ifdef __GLIBC__
    const char *tunables = getenv("GLIBC_TUNABLES");
    if (getenv("MALLOC_ARENA_MAX") || (tunables && strstr(tunables, "malloc.arena_max"))) return;
    (void)mallopt(M_ARENA_MAX, count);
#endif
}
