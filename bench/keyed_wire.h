/* The clock, sockets and protocol encoding of keyed_load.c. It uses only versions without tagged fields. */
#pragma once
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define MILLISECOND 1000000LL
#define SECOND 1000000000LL

/* Offsets in a record batch. */
enum { BATCH_LENGTH = 8, BATCH_CRC = 17, BATCH_ATTRIBUTES = 21, BATCH_COUNT = 57, BATCH_HEADER = 61 };

/* Bytes that are written or parsed from `at` to `end`. Passing the end is fatal. */
typedef struct {
    uint8_t *start, *at, *end;
} Buffer;

static inline int64_t clock_ns(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * SECOND + time.tv_nsec;
}

static inline int64_t now_ns(void) { return clock_ns(CLOCK_MONOTONIC); }

/* Returns zeroed memory whose pages are mapped, so that no page fault falls into the measurement. */
static inline void *allocate(size_t count, size_t size) {
    void *memory = calloc(count, size);
    if (!memory) err(1, "cannot allocate %zu bytes", count * size);
    explicit_bzero(memory, count * size);
    return memory;
}

static inline Buffer new_buffer(size_t size) {
    uint8_t *start = allocate(size, 1);
    return (Buffer){start, start, start + size};
}

/* Skips bytes and returns the first of them. */
static inline uint8_t *advance(Buffer *buffer, size_t size) {
    if (size > (size_t)(buffer->end - buffer->at)) errx(1, "a message is truncated, or larger than its buffer");
    buffer->at += size;
    return buffer->at - size;
}

/* Writes a big-endian integer of `size` bytes. */
static inline void store(uint8_t *bytes, int size, uint64_t value) {
    while (size--) {
        bytes[size] = value;
        value >>= 8;
    }
}

/* Returns a signed big-endian integer of `size` bytes. */
static inline int64_t load(const uint8_t *bytes, int size) {
    uint64_t value = (int8_t)bytes[0];
    for (int i = 1; i < size; i++) value = value << 8 | bytes[i];
    return value;
}

static inline void put(Buffer *buffer, int size, int64_t value) { store(advance(buffer, size), size, value); }

static inline int64_t take(Buffer *buffer, int size) { return load(advance(buffer, size), size); }

static inline void put_string(Buffer *buffer, const char *string) {
    put(buffer, 2, strlen(string));
    memcpy(advance(buffer, strlen(string)), string, strlen(string));
}

static inline void skip_string(Buffer *buffer) {
    int64_t length = take(buffer, 2);
    advance(buffer, length < 0 ? 0 : length);
}

/* Writes a non-negative value in the zigzag encoding of records. */
static inline void put_varint(Buffer *buffer, uint32_t value) {
    for (value *= 2; value > 127; value >>= 7) put(buffer, 1, value | 128);
    put(buffer, 1, value);
}

static inline void start_request(Buffer *buffer, int key, int version) {
    buffer->at = buffer->start + 4;
    put(buffer, 2, key);
    put(buffer, 2, version);
    put(buffer, 4, 0); /* Responses arrive in order, so the correlation ID is unused. */
    put_string(buffer, "keyed-load");
}

static inline void finish_request(Buffer *buffer) { store(buffer->start, 4, buffer->at - buffer->start - 4); }

static inline int connect_to(int port) {
    int on = 1, file = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    if (connect(file, (struct sockaddr *)&address, sizeof address)) err(1, "cannot connect to port %d", port);
    setsockopt(file, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return file;
}

static inline void receive_exactly(int file, uint8_t *bytes, size_t size) {
    for (ssize_t count; size; bytes += count, size -= count)
        if ((count = recv(file, bytes, size, MSG_WAITALL)) <= 0) errx(1, "the server closed the connection");
}

/* Sends the request in the buffer and waits for the response, which replaces it. Returns the response's body. */
static inline Buffer exchange(int file, Buffer *buffer) {
    finish_request(buffer);
    ssize_t size = buffer->at - buffer->start;
    if (send(file, buffer->start, size, MSG_NOSIGNAL) != size) err(1, "cannot send a request");
    receive_exactly(file, buffer->start, 4);
    size = load(buffer->start, 4);
    if (size < 4 || size > buffer->end - buffer->start) errx(1, "a response has the invalid size %zd", size);
    receive_exactly(file, buffer->start, size);
    return (Buffer){buffer->start, buffer->start + 4, buffer->start + size};
}

#if defined(__x86_64__)
#include <nmmintrin.h>
#define CRC_TARGET "sse4.2"
#define CRC_WORD _mm_crc32_u64
#define CRC_BYTE _mm_crc32_u8
#else
#include <arm_acle.h>
#define CRC_TARGET "+crc"
#define CRC_WORD __crc32cd
#define CRC_BYTE __crc32cb
#endif

__attribute__((target(CRC_TARGET))) static inline uint32_t crc32c(const uint8_t *bytes, const uint8_t *end) {
    uint64_t crc = UINT32_MAX, word;
    for (; end - bytes >= 8; bytes += 8) {
        memcpy(&word, bytes, 8);
        crc = CRC_WORD(crc, word);
    }
    while (bytes < end) crc = CRC_BYTE(crc, *bytes++);
    return ~crc;
}
