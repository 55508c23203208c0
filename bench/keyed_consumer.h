/* The consumer of keyed_load.c: it fetches a topic in a fetch session, and parses only the headers of batches. */
#pragma once
#include <stdatomic.h>
#include <stdbool.h>

#include "keyed_wire.h"

/* The defaults of Java's consumer. */
enum { FETCH_MAX_WAIT_MS = 500, FETCH_MAX_BYTES = 50 << 20, PARTITION_MAX_BYTES = 1 << 20 };

typedef struct {
    int socket, partitions;
    const char *topic;
    Buffer buffer;
    int32_t session, epoch;
    int64_t *offsets;
    bool *reported;           /* by partition: whether the session has the current offset */
    int64_t received;         /* records */
    int64_t last_received_at; /* in ns */
    _Atomic int64_t expected; /* the count at which `consume` returns */
} Consumer;

static inline void write_fetch(Consumer *consumer) {
    Buffer *request = &consumer->buffer;
    int changed = 0;
    for (int index = 0; index < consumer->partitions; index++) changed += !consumer->reported[index];
    start_request(request, 1, 11);
    put(request, 4, -1); /* replica ID */
    put(request, 4, consumer->session ? FETCH_MAX_WAIT_MS : 0);
    put(request, 4, 1); /* minimum bytes */
    put(request, 4, FETCH_MAX_BYTES);
    put(request, 1, 0); /* read_uncommitted */
    put(request, 4, consumer->session);
    put(request, 4, consumer->epoch++);
    put(request, 4, changed > 0); /* topics */
    if (changed) {
        put_string(request, consumer->topic);
        put(request, 4, changed);
    }
    for (int index = 0; index < consumer->partitions; index++) {
        if (consumer->reported[index]) continue;
        consumer->reported[index] = true;
        put(request, 4, index);
        put(request, 4, -1); /* leader epoch */
        put(request, 8, consumer->offsets[index]);
        put(request, 8, -1); /* log start offset */
        put(request, 4, PARTITION_MAX_BYTES);
    }
    put(request, 4, 0);      /* forgotten topics */
    put_string(request, ""); /* rack */
}

/* Parses a partition's index, which it returns, and its error code. */
static inline int take_partition(const Consumer *consumer, Buffer *response, const char *api) {
    int index = take(response, 4), error = take(response, 2);
    if (error || index < 0 || index >= consumer->partitions) errx(1, "%s: error %d in partition %d", api, error, index);
    return index;
}

static inline void read_fetched_partition(Consumer *consumer, Buffer *response) {
    int index = take_partition(consumer, response, "Fetch");
    advance(response, 24); /* high watermark, last stable offset, log start offset */
    if (take(response, 4) > 0) errx(1, "Fetch: partition %d has aborted transactions", index);
    advance(response, 4); /* preferred replica */
    int64_t left = take(response, 4);
    for (uint8_t *batch = advance(response, left < 0 ? 0 : left); left >= BATCH_HEADER;) {
        int64_t size = BATCH_LENGTH + 4 + load(batch + BATCH_LENGTH, 4), count = load(batch + BATCH_COUNT, 4);
        if (size > left) break; /* The size limit may cut the last batch. */
        if (size < BATCH_HEADER || load(batch, 8) != consumer->offsets[index])
            errx(1, "Fetch: no valid batch in partition %d at %lld", index, (long long)consumer->offsets[index]);
        consumer->offsets[index] += count;
        consumer->reported[index] = false;
        consumer->received += count;
        batch += size;
        left -= size;
    }
}

static inline void fetch(Consumer *consumer) {
    write_fetch(consumer);
    Buffer response = exchange(consumer->socket, &consumer->buffer);
    advance(&response, 4); /* throttle time */
    int error = take(&response, 2);
    consumer->session = take(&response, 4);
    if (error || !consumer->session) errx(1, "Fetch: error %d, session %d", error, consumer->session);
    int64_t before = consumer->received;
    for (int topics = take(&response, 4); topics > 0; topics--) {
        skip_string(&response);
        for (int count = take(&response, 4); count > 0; count--) read_fetched_partition(consumer, &response);
    }
    if (consumer->received > before) consumer->last_received_at = now_ns();
}

static inline void seek_to_end(Consumer *consumer) {
    Buffer *request = &consumer->buffer;
    start_request(request, 2, 1);
    put(request, 4, -1); /* replica ID */
    put(request, 4, 1);  /* topics */
    put_string(request, consumer->topic);
    put(request, 4, consumer->partitions);
    for (int index = 0; index < consumer->partitions; index++) {
        put(request, 4, index);
        put(request, 8, -1); /* the latest offset */
    }
    Buffer response = exchange(consumer->socket, request);
    advance(&response, 4); /* topics */
    skip_string(&response);
    for (int count = take(&response, 4); count > 0; count--) {
        int index = take_partition(consumer, &response, "ListOffsets");
        advance(&response, 8); /* timestamp */
        consumer->offsets[index] = take(&response, 8);
    }
}

/* Connects and opens the session, at the end of every partition. */
static inline void open_consumer(Consumer *consumer, int port, const char *topic, int partitions) {
    *consumer = (Consumer){
        .socket = connect_to(port), .partitions = partitions, .topic = topic,
        .buffer = new_buffer(FETCH_MAX_BYTES + PARTITION_MAX_BYTES + 64 * partitions),
        .offsets = allocate(partitions, sizeof(int64_t)), .reported = allocate(partitions, sizeof(bool))};
    seek_to_end(consumer);
    fetch(consumer);
}

/* The consumer's thread. It returns when it has the expected number of records. */
static inline void *consume(void *argument) {
    Consumer *consumer = argument;
    while (consumer->received < consumer->expected) fetch(consumer);
    return NULL;
}
