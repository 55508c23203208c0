#if !__has_include(<lmdb.h>)
#error "lmdb.h is missing: install liblmdb-dev"
#endif

#include <errno.h>
#include <linux/falloc.h>
#include <lmdb.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Preallocates the first `bytes` of a file without changing its size. Returns 0 or an errno. A file
 * system without preallocation succeeds, and allocates the space on write. */
static inline int reserve_space(int file, long bytes) {
    if (syscall(SYS_fallocate, file, FALLOC_FL_KEEP_SIZE, 0L, bytes) == 0) return 0;
    return errno == EOPNOTSUPP ? 0 : errno;
}
