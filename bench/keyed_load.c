/* Imitates Java's default producers with keyed records, and one consumer, at a fraction of their CPU cost.
 *
 *   keyed_load PORT TOPIC PARTITIONS CONNECTIONS RATE SECONDS LIMIT_MS VALUES_FILE
 *
 * Records are due at a fixed rate, whether or not the server keeps up, and their latency runs from that time to the
 * acknowledgement. Each connection is an idempotent producer with acks=all. A lead-in precedes SECONDS and is not
 * measured. The schedule ends early once so many records have exceeded LIMIT_MS that the 99th percentile must too.
 * VALUES_FILE has one value on each line. The topic must have no other producer.
 *
 * Prints a JSON object, for capacity.py. Exits with 1 after an error in a response, or a wrong count of records. */
#define _GNU_SOURCE
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>

#include "keyed_consumer.h"

/* The defaults of Java's producer. */
#define LINGER (5 * MILLISECOND)
enum { BATCH_BYTES = 16384, REQUEST_BYTES = 1 << 20, MAX_IN_FLIGHT = 5 };

#define LEAD_IN (500 * MILLISECOND)
enum { TIMEOUT_SECONDS = 120, MAX_VALUES = 100000, MIN_VALUE_BYTES = 100, MAX_VALUE_BYTES = 8000 };
enum { MAX_REQUEST_RECORDS = (REQUEST_BYTES + BATCH_BYTES) / MIN_VALUE_BYTES };
/* A record without its value, at most: length, attributes, two deltas, key, the value's length, header count. */
enum { RECORD_OVERHEAD = 14 };
/* Histograms cover 10 s. */
enum { BUCKET_NS = 10000, BUCKETS = 1000000 };

/* The unsent records of one producer for one partition, linked by `successors`. */
typedef struct {
    int32_t first, last, count, bytes, sequence;
} Queue;

typedef struct {
    int count, batches;
    int32_t records[MAX_REQUEST_RECORDS];
} Request;

typedef struct {
    int socket;
    int64_t id;
    Queue *queues;
    int next_partition; /* where the next request starts, so that its size limit starves no partition */
    int64_t ready_at;   /* when a batch is full or has lingered; INT64_MAX without unsent records */
    Buffer output, input;
    uint8_t *unsent;    /* the part of `output` that the socket has not accepted */
    Request requests[MAX_IN_FLIGHT];
    int oldest_request, in_flight;
} Producer;

static const char *topic;
static int partitions, producer_count, value_count;
static Producer *producers;
static struct { char *bytes; int size; } values[MAX_VALUES];
/* Records are numbered in the order of the schedule. */
static int32_t *successors;
static int64_t rate, start, limit, first_measured, total, queued, acknowledged, late;
/* From the time that a record is due until its acknowledgement, and until this program noticed that it was due. */
static uint32_t latencies[BUCKETS], own_delays[BUCKETS];

static int64_t min(int64_t a, int64_t b) { return a < b ? a : b; }

static int64_t due(int64_t record) { return start + record * SECOND / rate; }

static int record_bytes(int record) { return values[record % value_count].size + RECORD_OVERHEAD; }

static void measure(uint32_t *histogram, int record, int64_t now) {
    if (record >= first_measured) histogram[min((now - due(record)) / BUCKET_NS, BUCKETS - 1)]++;
}

static double percentile_ms(const uint32_t *histogram, int percent) {
    int bucket = 0;
    for (int64_t left = (total - first_measured) * percent / 100; (left -= histogram[bucket]) > 0;) bucket++;
    return (bucket + 1.0) * BUCKET_NS / MILLISECOND;
}

static void read_values(const char *path) {
    FILE *file = fopen(path, "r");
    if (!file) err(1, "cannot open %s", path);
    for (; value_count < MAX_VALUES; value_count++) {
        size_t capacity = 0;
        ssize_t size = getline(&values[value_count].bytes, &capacity, file);
        if (size < 0) break;
        size -= values[value_count].bytes[size - 1] == '\n';
        if (size < MIN_VALUE_BYTES || size > MAX_VALUE_BYTES)
            errx(1, "%s: a value must have %d to %d bytes", path, MIN_VALUE_BYTES, MAX_VALUE_BYTES);
        values[value_count].size = size;
    }
    if (!value_count) errx(1, "%s is empty", path);
    fclose(file);
}

static void open_producer(Producer *producer, int port) {
    enum { COORDINATOR_LOAD_IN_PROGRESS = 14 };
    producer->socket = connect_to(port);
    producer->queues = allocate(partitions, sizeof(Queue));
    producer->ready_at = INT64_MAX;
    producer->output = new_buffer(REQUEST_BYTES + 2 * BATCH_BYTES);
    producer->input = new_buffer(MAX_IN_FLIGHT * (1024 + 64 * partitions));
    for (;; usleep(50000)) {
        start_request(&producer->output, 22, 1);
        put(&producer->output, 2, -1); /* transactional ID */
        put(&producer->output, 4, INT32_MAX);
        Buffer response = exchange(producer->socket, &producer->output);
        advance(&response, 4); /* throttle time */
        int error = take(&response, 2);
        producer->id = take(&response, 8);
        if (!error) break;
        if (error != COORDINATOR_LOAD_IN_PROGRESS) errx(1, "InitProducerId: error %d", error);
    }
    producer->unsent = producer->output.at;
}

static int64_t queue_ready_at(const Queue *queue) {
    if (!queue->count) return INT64_MAX;
    return BATCH_HEADER + queue->bytes > BATCH_BYTES ? 0 : due(queue->first) + LINGER;
}

static void enqueue(int record, int64_t now) {
    Producer *producer = &producers[record % producer_count];
    Queue *queue = &producer->queues[lrand48() % partitions];
    if (queue->count++) successors[queue->last] = record;
    else queue->first = record;
    queue->last = record;
    queue->bytes += record_bytes(record);
    producer->ready_at = min(producer->ready_at, queue_ready_at(queue));
    measure(own_delays, record, now);
}

static void write_record(Buffer *output, int record, int offset_delta) {
    int size = values[record % value_count].size;
    put_varint(output, 11 + (offset_delta > 63) + size);
    put(output, 2, 0); /* attributes, timestamp delta */
    put_varint(output, offset_delta);
    put_varint(output, 4);
    put(output, 4, record); /* key */
    put_varint(output, size);
    memcpy(advance(output, size), values[record % value_count].bytes, size);
    put(output, 1, 0); /* headers */
}

/* Moves one batch from the queue to the request, preceded by its size. */
static void write_batch(Producer *producer, Queue *queue, Request *request, int64_t timestamp) {
    Buffer *output = &producer->output;
    uint8_t *batch = advance(output, 4 + BATCH_HEADER) + 4;
    int count = 0;
    for (; queue->count && output->at - batch + record_bytes(queue->first) <= BATCH_BYTES; queue->count--) {
        write_record(output, queue->first, count++);
        request->records[request->count++] = queue->first;
        queue->bytes -= record_bytes(queue->first);
        queue->first = successors[queue->first];
    }
    Buffer header = {batch - 4, batch - 4, batch + BATCH_HEADER};
    put(&header, 4, output->at - batch);
    put(&header, 8, 0); /* base offset */
    put(&header, 4, output->at - batch - BATCH_LENGTH - 4);
    put(&header, 4, -1); /* leader epoch */
    put(&header, 1, 2);  /* magic */
    put(&header, 6, 0);  /* CRC, attributes */
    put(&header, 4, count - 1);
    put(&header, 8, timestamp);
    put(&header, 8, timestamp);
    put(&header, 8, producer->id);
    put(&header, 2, 0); /* producer epoch */
    put(&header, 4, queue->sequence);
    put(&header, 4, count);
    store(batch + BATCH_CRC, 4, crc32c(batch + BATCH_ATTRIBUTES, output->at));
    queue->sequence += count;
    request->batches++;
}

/* Like Java's producer, takes one batch from every partition that has records, whether or not it has lingered. */
static void write_produce(Producer *producer) {
    Buffer *output = &producer->output;
    Request *request = &producer->requests[(producer->oldest_request + producer->in_flight++) % MAX_IN_FLIGHT];
    request->count = request->batches = 0;
    start_request(output, 0, 8);
    put(output, 2, -1);    /* transactional ID */
    put(output, 2, -1);    /* acks */
    put(output, 4, 30000); /* timeout */
    put(output, 4, 1);     /* topics */
    put_string(output, topic);
    uint8_t *batch_count = advance(output, 4);
    int64_t timestamp = clock_ns(CLOCK_REALTIME) / MILLISECOND;
    producer->ready_at = INT64_MAX;
    for (int step = 0, first = producer->next_partition; step < partitions; step++) {
        int index = (first + step) % partitions;
        Queue *queue = &producer->queues[index];
        if (queue->count && output->at - output->start + BATCH_BYTES <= REQUEST_BYTES) {
            put(output, 4, index);
            write_batch(producer, queue, request, timestamp);
            producer->next_partition = index + 1;
        }
        producer->ready_at = min(producer->ready_at, queue_ready_at(queue));
    }
    store(batch_count, 4, request->batches);
    finish_request(output);
    producer->unsent = output->start;
}

static bool is_sending(const Producer *producer) { return producer->unsent < producer->output.at; }

static bool can_start_request(const Producer *producer) {
    return !is_sending(producer) && producer->in_flight < MAX_IN_FLIGHT;
}

static void send_request(Producer *producer, int64_t now) {
    if (can_start_request(producer) && producer->ready_at <= now) write_produce(producer);
    if (!is_sending(producer)) return;
    size_t size = producer->output.at - producer->unsent;
    ssize_t sent = send(producer->socket, producer->unsent, size, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN) err(1, "cannot send a request");
    if (sent > 0) producer->unsent += sent;
}

static void acknowledge(Producer *producer, Buffer response) {
    const Request *request = &producer->requests[producer->oldest_request];
    advance(&response, 4); /* correlation ID */
    if (!producer->in_flight || take(&response, 4) != 1) errx(1, "Produce: unexpected response");
    skip_string(&response);
    if (take(&response, 4) != request->batches) errx(1, "Produce: the response has a wrong number of partitions");
    for (int batch = 0; batch < request->batches; batch++) {
        int index = take(&response, 4), error = take(&response, 2);
        if (error) errx(1, "Produce: error %d in partition %d", error, index);
        advance(&response, 28); /* base offset, append time, log start offset, no record errors */
        skip_string(&response);
    }
    int64_t now = now_ns();
    for (const int32_t *record = request->records; record < request->records + request->count; record++) {
        measure(latencies, *record, now);
        late += *record >= first_measured && now - due(*record) > limit;
    }
    acknowledged += request->count;
    producer->oldest_request = (producer->oldest_request + 1) % MAX_IN_FLIGHT;
    producer->in_flight--;
}

static void receive_responses(Producer *producer) {
    Buffer *input = &producer->input;
    ssize_t count = recv(producer->socket, input->at, input->end - input->at, 0);
    if (count <= 0) errx(1, "the server closed the connection");
    input->at += count;
    uint8_t *frame = input->start;
    for (uint32_t size; input->at - frame >= 4 && input->at - frame - 4 >= (size = load(frame, 4)); frame += 4 + size)
        acknowledge(producer, (Buffer){frame, frame + 4, frame + 4 + size});
    memmove(input->start, frame, input->at - frame);
    input->at -= frame - input->start;
}

/* Sends what is ready, and then handles responses for at most 1 ms, so that full batches are noticed soon. */
static void serve_connections(struct pollfd *sockets, int64_t now) {
    int64_t wake_at = now + MILLISECOND;
    for (int index = 0; index < producer_count; index++) {
        Producer *producer = &producers[index];
        /* Independent producers do not linger in step. */
        if (now >= start + LINGER + index * LINGER / producer_count) send_request(producer, now);
        if (can_start_request(producer)) wake_at = min(wake_at, producer->ready_at);
        sockets[index] = (struct pollfd){producer->socket, POLLIN | (is_sending(producer) ? POLLOUT : 0), 0};
    }
    struct timespec timeout = {.tv_nsec = wake_at - min(wake_at, now_ns())};
    if (ppoll(sockets, producer_count, &timeout, NULL) < 0) err(1, "ppoll");
    for (int index = 0; index < producer_count; index++)
        if (sockets[index].revents & ~POLLOUT) receive_responses(&producers[index]);
}

static void produce(void) {
    struct pollfd *sockets = allocate(producer_count, sizeof *sockets);
    while (acknowledged < total) {
        int64_t now = now_ns();
        while (queued < total && due(queued) <= now) enqueue(queued++, now);
        serve_connections(sockets, now);
        if (late > (total - first_measured) / 100) total = queued;
    }
    free(sockets);
}

static void time_out(int number) {
    (void)number;
    errx(1, "timed out: the server did not acknowledge or deliver all records");
}

int main(int count, char **arguments) {
    if (count != 9) errx(2, "usage: keyed_load PORT TOPIC PARTITIONS CONNECTIONS RATE SECONDS LIMIT_MS VALUES_FILE");
    int port = atoi(arguments[1]);
    double seconds = atof(arguments[6]);
    topic = arguments[2];
    partitions = atoi(arguments[3]);
    producer_count = atoi(arguments[4]);
    rate = atoll(arguments[5]);
    limit = atof(arguments[7]) * MILLISECOND;
    if (partitions < 1 || producer_count < 1 || rate < 1 || rate * seconds < 1 || rate * (seconds + 1) > INT32_MAX)
        errx(2, "the numbers must be positive, and the run must have fewer than 2^31 records");
    first_measured = rate * LEAD_IN / SECOND;
    total = first_measured + rate * seconds;
    signal(SIGALRM, time_out);
    alarm(seconds + TIMEOUT_SECONDS);

    read_values(arguments[8]);
    successors = allocate(total, sizeof *successors);
    producers = allocate(producer_count, sizeof *producers);
    for (int index = 0; index < producer_count; index++) open_producer(&producers[index], port);
    static Consumer consumer;
    open_consumer(&consumer, port, topic, partitions);
    consumer.expected = total;
    pthread_t reader;
    if (pthread_create(&reader, NULL, consume, &consumer)) errx(1, "cannot start the consumer's thread");

    int64_t cpu = clock_ns(CLOCK_PROCESS_CPUTIME_ID);
    start = now_ns();
    produce();
    int64_t end = now_ns();
    cpu = clock_ns(CLOCK_PROCESS_CPUTIME_ID) - cpu;
    consumer.expected = total; /* The schedule may have ended early. */
    pthread_join(reader, NULL);
    if (consumer.received != total)
        errx(1, "produced %lld records, but fetched %lld", (long long)total, (long long)consumer.received);
    printf("{\"records\": %lld, \"seconds\": %.3f, \"p50_ms\": %.2f, \"p99_ms\": %.2f, \"consumer_lag_ms\": %.1f, "
           "\"own_delay_p99_ms\": %.2f, \"own_cpu_share\": %.3f}\n",
           (long long)total, (double)(end - start) / SECOND, percentile_ms(latencies, 50), percentile_ms(latencies, 99),
           (double)(consumer.last_received_at - end) / MILLISECOND, percentile_ms(own_delays, 99),
           (double)cpu / (end - start));
    return 0;
}
