/* An LD_PRELOAD library that makes 4 KiB of one file unreadable, for test_bad_disks.py.
 *
 * BAD_BLOCK names a file with "INODE POSITION CACHED", which is read on each call. If CACHED is 1,
 * the block seems to be in the page cache, as if it were evicted just before it is sent. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(function) ((__typeof__(&function))dlsym(RTLD_NEXT, #function))

enum { BLOCK = 4096 };

/* Returns the position of the file's bad block, or -1. */
static long bad_block(int file, int *cached) {
    FILE *rule = fopen(getenv("BAD_BLOCK"), "re");
    if (!rule) return -1;
    unsigned long inode;
    long position;
    int fields = fscanf(rule, "%lu %ld %d", &inode, &position, cached);
    fclose(rule);
    struct stat status;
    return fields == 3 && !fstat(file, &status) && status.st_ino == inode ? position : -1;
}

/* Ends a read before the bad block. Returns whether it starts there. */
static bool fails(int file, off_t position, size_t *count) {
    int cached;
    long bad = bad_block(file, &cached);
    if (bad < 0 || position >= bad + BLOCK || position + (off_t)*count <= bad) return false;
    if (position < bad) *count = bad - position;
    return position >= bad;
}

ssize_t pread(int file, void *bytes, size_t count, off_t position) {
    if (fails(file, position, &count)) return errno = EIO, -1;
    return NEXT(pread)(file, bytes, count, position);
}

ssize_t preadv2(int file, const struct iovec *parts, int count, off_t position, int flags) {
    int cached;
    if (bad_block(file, &cached) >= 0 && !cached) return errno = EAGAIN, -1;
    return NEXT(preadv2)(file, parts, count, position, flags);
}

ssize_t sendfile(int to, int file, off_t *position, size_t count) {
    if (position && fails(file, *position, &count)) return errno = EIO, -1;
    return NEXT(sendfile)(to, file, position, count);
}
