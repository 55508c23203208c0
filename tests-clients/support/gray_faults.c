/* An LD_PRELOAD library that injects faults into one node, for gray_faults.py.
 *
 * FAULT_RULES names a file that is read on each call. Each line is "KIND NUMBER TEXT":
 *
 *   sync MS PART      syncs of files whose path contains PART wait, until the rule is removed at most
 *   write MS PART     likewise for writes
 *   size BYTES PATH   the files under PATH are on a volume of this size
 *   empty 0 PATH      otherwise, their volume is reported as unused
 *   refuse PORT -     connections to this loopback port are refused
 *
 * Loopback connections have the source address FAULT_SOURCE, by which a proxy identifies the node. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <ftw.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { BLOCK = 4096, PATH_BYTES = 1024, POLL_MS = 20 };

struct rule {
    long number;
    char text[PATH_BYTES];
};

/* Finds a rule whose text is part of `path` or, without a path, whose number is `port`. */
static bool find_rule(const char *kind, const char *path, long port, struct rule *rule) {
    const char *name = getenv("FAULT_RULES");
    FILE *file = name ? fopen(name, "re") : NULL;
    if (!file) return false;
    char word[16];
    bool found = false;
    while (!found && fscanf(file, "%15s %ld %1023[^\n]", word, &rule->number, rule->text) == 3)
        found = !strcmp(word, kind) && (path ? !!strstr(path, rule->text) : rule->number == port);
    fclose(file);
    return found;
}

static bool find_file_rule(const char *kind, int file, struct rule *rule) {
    char link[32], path[PATH_BYTES] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return readlink(link, path, sizeof path - 2) > 0 && find_rule(kind, strcat(path, "/"), 0, rule);
}

static void delay(const char *kind, int file) {
    struct rule rule;
    for (long ms = 0; find_file_rule(kind, file, &rule) && ms < rule.number; ms += POLL_MS)
        usleep(POLL_MS * 1000);
}

static long blocks(long bytes) { return (bytes + BLOCK - 1) / BLOCK; }

static _Thread_local long used_blocks;

static int count_blocks(const char *path, const struct stat *status, int type) {
    if (type == FTW_F) used_blocks += blocks(status->st_size);
    return 0;
}

static long free_blocks(const struct rule *volume) {
    /* The walk fails if a directory is removed meanwhile. */
    do used_blocks = 0;
    while (ftw(volume->text, count_blocks, 8) && errno == ENOENT && !access(volume->text, F_OK));
    long left = volume->number / BLOCK - used_blocks;
    return left > 0 ? left : 0;
}

int fsync(int file) {
    delay("sync", file);
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    delay("sync", file);
    return syscall(SYS_fdatasync, file);
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t position) {
    delay("write", file);
    struct rule volume;
    struct stat status;
    if (count && find_file_rule("size", file, &volume) && !fstat(file, &status)) {
        long room = (blocks(status.st_size) + free_blocks(&volume)) * BLOCK - position;
        if (room <= 0) return errno = ENOSPC, -1;
        if (count > (size_t)room) count = room;
    }
    return syscall(SYS_pwrite64, file, bytes, count, position);
}

int statvfs(const char *path, struct statvfs *result) {
    int (*next)(const char *, struct statvfs *) = dlsym(RTLD_NEXT, "statvfs");
    if (next(path, result)) return -1;
    char directory[PATH_BYTES];
    snprintf(directory, sizeof directory, "%s/", path);
    struct rule volume;
    if (find_rule("size", directory, 0, &volume)) {
        result->f_bsize = result->f_frsize = BLOCK;
        result->f_blocks = volume.number / BLOCK;
        result->f_bfree = result->f_bavail = free_blocks(&volume);
    } else if (find_rule("empty", directory, 0, &volume)) {
        result->f_bfree = result->f_bavail = result->f_blocks;
    }
    return 0;
}

int connect(int socket, __CONST_SOCKADDR_ARG address, socklen_t size) {
    const struct sockaddr_in *to = address.__sockaddr_in__;
    if (to->sin_family == AF_INET && to->sin_addr.s_addr == htonl(INADDR_LOOPBACK)) {
        struct rule rule;
        if (find_rule("refuse", NULL, ntohs(to->sin_port), &rule)) return errno = ECONNREFUSED, -1;
        struct sockaddr_in from = {.sin_family = AF_INET};
        const char *source = getenv("FAULT_SOURCE");
        if (source && inet_aton(source, &from.sin_addr) && bind(socket, &from, sizeof from))
            return -1;
    }
    return syscall(SYS_connect, socket, to, size);
}
