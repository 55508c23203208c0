/* An LD_PRELOAD library that delays each fsync and fdatasync, for production.py.
 *
 * SYNC_DELAY_FILE names a file that holds the delay in nanoseconds, as a native 32-bit integer. The file is mapped,
 * so the delay can change without restarting a warm JVM. Concurrent syncs wait in parallel, as on a network volume.
 * Writes with O_SYNC or O_DSYNC are not delayed. */
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int32_t *delay;

__attribute__((constructor)) static void map_delay(void) {
    const char *path = getenv("SYNC_DELAY_FILE");
    int file = open(path ? path : "", O_RDONLY);
    if (file < 0 || (delay = mmap(NULL, sizeof *delay, PROT_READ, MAP_SHARED, file, 0)) == MAP_FAILED) {
        perror("cannot map SYNC_DELAY_FILE");
        exit(1);
    }
    close(file);
}

static int delayed(long call, int file) {
    struct timespec left = {.tv_nsec = *delay};
    while (left.tv_nsec && nanosleep(&left, &left) && errno == EINTR) {}
    return syscall(call, file);
}

int fsync(int file) { return delayed(SYS_fsync, file); }

int fdatasync(int file) { return delayed(SYS_fdatasync, file); }
