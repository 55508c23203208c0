#define _GNU_SOURCE
#include "CFileCalls.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#ifndef RWF_NOWAIT
#define RWF_NOWAIT 0x00000008
#endif
#ifndef SYS_cachestat
#define SYS_cachestat 451
#endif

// linux/mman.h of Linux 6.5; older headers lack both.
struct cache_range {
    uint64_t offset;
    uint64_t length;
};
struct cache_counts {
    uint64_t cached;
    uint64_t dirty;
    uint64_t writeback;
    uint64_t evicted;
    uint64_t recently_evicted;
};

void mf_start_writing(int file) {
    (void)sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE);
}

int mf_write_file_system(int file) { return syncfs(file); }

int mf_write_range(int file, int64_t position, size_t count) {
    unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    return sync_file_range(file, position, (off_t)count, flags);
}

void mf_skip_access_times(int file) {
    (void)fcntl(file, F_SETFL, O_NOATIME);
}

int mf_set_direct(int file, int is_direct) {
    int flags = fcntl(file, F_GETFL);
    int wanted = is_direct ? flags | O_DIRECT : flags & ~O_DIRECT;
    return flags >= 0 && wanted != flags && fcntl(file, F_SETFL, wanted) == 0;
}

size_t mf_bring_in(int file, int64_t position, size_t count) {
    int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (nowhere < 0) return 0;
    ssize_t passed = sendfile(nowhere, file, &(off_t){position}, count);
    close(nowhere);
    return passed < 0 ? 0 : (size_t)passed;
}

long mf_read_cached(int file, int64_t position, void *bytes, size_t count) {
    struct iovec target = {bytes, count};
    return preadv2(file, &target, 1, position, RWF_NOWAIT);
}

// Returns whether one byte of the file is in the page cache, or -1 if the read fails. For a cached
// page that is still being read from disk, Linux 5.9 and 5.10 return 0 bytes, as at end of file.
static int is_at_hand(int file, int64_t position) {
    char byte;
    long count = mf_read_cached(file, position, &byte, 1);
    return count < 0 && errno != EAGAIN ? -1 : count > 0;
}

int mf_is_cached(int file, int64_t position, size_t count) {
    if (count == 0) return 1;
    int64_t last = position + (int64_t)count - 1;
    int has_last = is_at_hand(file, last);
    if (has_last != 1) return has_last;
    int64_t page = sysconf(_SC_PAGESIZE);
    int64_t pages = last / page - position / page + 1;
    if (pages == 1) return 1;
    struct cache_range range = {(uint64_t)position, (uint64_t)count};
    struct cache_counts found = {0};
    if (syscall(SYS_cachestat, file, &range, &found, 0) == 0)
        return (int64_t)found.cached >= pages;
    // Before Linux 6.5: probe one page per 64 KiB, which is less than the kernel's readahead.
    for (int64_t at = position + 65536; at < last; at += 65536)
        if (!is_at_hand(file, at)) return 0;
    return 1;
}

void mf_trim_heap(void) {
    // Other C libraries release free pages by themselves.
#ifdef __GLIBC__
    (void)malloc_trim(0);
#endif
}
