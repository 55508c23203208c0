/* Emulates a network volume: mounts a FUSE file system over FILE that consists of this one file, held in memory.
 *
 *   cloud_volume FILE GIB REQUESTS_PER_SECOND MIB_PER_SECOND LATENCY_US
 *
 * Reads and writes share both rates, and are admitted in the order of their arrival. Each completes LATENCY_US after
 * its admission, and these latencies overlap. Because completions keep that order, one thread with a queue suffices,
 * which takes little CPU from the measured server. It speaks the kernel's protocol directly (linux/fuse.h).
 *
 * Prints a line when FILE is mounted, and exits when it is unmounted. Needs root. See cloud_volume.py. */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL
/* The unused allowance that an idle volume accumulates, in ns. */
#define MAX_CREDIT (SECOND / 20)
enum { MAX_TRANSFER = 256 << 10, QUEUE_DEPTH = 64, MAX_PENDING = 4 * QUEUE_DEPTH };

/* A token bucket, expressed as the time until which its allowance is spent. */
typedef struct {
    double ns_per_unit;
    int64_t spent_until;
} Limit;

/* A read or write that awaits its completion. */
typedef struct {
    uint64_t unique, offset;
    uint32_t size;
    bool is_write;
    int64_t completes_at;
} Transfer;

static int device;
static char *contents;
static uint64_t capacity;
static Limit requests, bandwidth;
static int64_t latency;
static Transfer pending[MAX_PENDING];
static uint64_t admitted, completed;

static int64_t max(int64_t a, int64_t b) { return a > b ? a : b; }

static int64_t now_ns(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * SECOND + time.tv_nsec;
}

/* Returns the time from which the limit allows these units. */
static int64_t spend(Limit *limit, uint32_t units, int64_t now) {
    limit->spent_until = max(limit->spent_until, now - MAX_CREDIT) + (int64_t)(units * limit->ns_per_unit);
    return max(limit->spent_until, now);
}

static void respond(uint64_t unique, int error, void *body, size_t size) {
    struct fuse_out_header header = {.len = sizeof header + size, .error = -error, .unique = unique};
    struct iovec parts[] = {{&header, sizeof header}, {body, size}};
    /* ENOENT means that the request was interrupted. */
    if (writev(device, parts, 2) < 0 && errno != ENOENT) err(1, "cannot respond to the kernel");
}

/* Queues a write of `data`, or a read if that is NULL. */
static void admit(uint64_t unique, uint64_t offset, uint32_t size, const void *data) {
    if (offset > capacity || size > capacity - offset) {
        respond(unique, EIO, NULL, 0);
        return;
    }
    if (data) memcpy(contents + offset, data, size);
    int64_t now = now_ns(), allowed_at = max(spend(&requests, 1, now), spend(&bandwidth, size, now));
    pending[admitted++ % MAX_PENDING] = (Transfer){unique, offset, size, data != NULL, allowed_at + latency};
}

static void complete(const Transfer *transfer) {
    struct fuse_write_out written = {.size = transfer->size};
    if (transfer->is_write) respond(transfer->unique, 0, &written, sizeof written);
    else respond(transfer->unique, 0, contents + transfer->offset, transfer->size);
}

static void handle(const struct fuse_in_header *request) {
    const struct fuse_read_in *reading = (const void *)(request + 1);
    const struct fuse_write_in *writing = (const void *)(request + 1);
    switch (request->opcode) {
    case FUSE_READ: admit(request->unique, reading->offset, reading->size, NULL); break;
    case FUSE_WRITE: admit(request->unique, writing->offset, writing->size, writing + 1); break;
    case FUSE_INIT: {
        /* Without FUSE_ASYNC_DIO, the loop device would have only one request in flight. */
        struct fuse_init_out features = {
            .major = FUSE_KERNEL_VERSION, .minor = FUSE_KERNEL_MINOR_VERSION,
            .flags = FUSE_ASYNC_READ | FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
            .max_background = QUEUE_DEPTH, .congestion_threshold = QUEUE_DEPTH,
            .max_write = MAX_TRANSFER, .max_pages = MAX_TRANSFER / getpagesize()};
        respond(request->unique, 0, &features, sizeof features);
        break;
    }
    case FUSE_GETATTR: {
        struct fuse_attr_out status = {
            .attr_valid = INT32_MAX,
            .attr = {.ino = FUSE_ROOT_ID, .size = capacity, .mode = S_IFREG | 0600, .nlink = 1}};
        respond(request->unique, 0, &status, sizeof status);
        break;
    }
    case FUSE_OPEN: respond(request->unique, 0, &(struct fuse_open_out){0}, sizeof(struct fuse_open_out)); break;
    case FUSE_FORGET: case FUSE_BATCH_FORGET: case FUSE_INTERRUPT: break; /* These have no response. */
    default: respond(request->unique, ENOSYS, NULL, 0);
    }
}

/* Returns when the file is unmounted. */
static void serve(void) {
    static uint64_t request[(MAX_TRANSFER + 4096) / sizeof(uint64_t)];
    for (;;) {
        while (completed < admitted && pending[completed % MAX_PENDING].completes_at <= now_ns())
            complete(&pending[completed++ % MAX_PENDING]);
        int64_t wait = completed < admitted ? max(0, pending[completed % MAX_PENDING].completes_at - now_ns()) : SECOND;
        struct pollfd input = {.fd = device, .events = POLLIN};
        bool has_room = admitted - completed < MAX_PENDING;
        if (ppoll(&input, has_room, &(struct timespec){wait / SECOND, wait % SECOND}, NULL) <= 0) continue;
        if (read(device, request, sizeof request) > 0) handle((const void *)request);
        else if (errno == ENODEV) return;
        else if (errno != EAGAIN && errno != ENOENT) err(1, "cannot read from /dev/fuse");
    }
}

int main(int count, char **arguments) {
    if (count != 6) errx(2, "usage: cloud_volume FILE GIB REQUESTS_PER_SECOND MIB_PER_SECOND LATENCY_US");
    if (atoi(arguments[2]) <= 0 || atof(arguments[3]) <= 0 || atof(arguments[4]) <= 0 || atoi(arguments[5]) < 0)
        errx(2, "the size and the rates must be positive, and the latency must not be negative");
    capacity = (uint64_t)atoi(arguments[2]) << 30;
    requests.ns_per_unit = SECOND / atof(arguments[3]);
    bandwidth.ns_per_unit = SECOND / (atof(arguments[4]) * (1 << 20));
    latency = atoi(arguments[5]) * 1000LL;
    contents = mmap(NULL, capacity, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (contents == MAP_FAILED) err(1, "cannot map %s GiB", arguments[2]);
    prctl(PR_SET_TIMERSLACK, 1, 0, 0, 0);
    /* An allocation must not wait for the writeback that this process performs. */
    prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);

    if ((device = open("/dev/fuse", O_RDWR | O_NONBLOCK)) < 0) err(1, "cannot open /dev/fuse");
    char options[128];
    snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=%u,group_id=%u,allow_other,default_permissions",
             device, S_IFREG, getuid(), getgid());
    if (mount("cloud_volume", arguments[1], "fuse", MS_NOSUID | MS_NODEV, options)) err(1, "cannot mount with FUSE");
    puts("mounted");
    fflush(stdout);
    serve();
    return 0;
}
