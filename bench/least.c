/* The least server that does what a node has to: takes in frames, writes each at the end of a file, answers.
 *
 *   least PORT FOLDER FILES SYNC
 *
 * Frames go to the files in turn. With SYNC=1 the answers to all that came at a time wait until it is on disk.
 * A Fetch gets the next bytes of a file, as many as its last field allows. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

enum { most_read = 128 << 10, answer_size = 64, most_ready = 256, most_answers = 1024, fetch_key = 1 };

struct client {
    int socket;
    size_t filled, room;
    char *bytes;
    int answers;
    uint32_t correlations[most_answers];
};

struct output {
    int file;
    off_t end, served;
    int is_written;
};

static void fail(const char *what) {
    perror(what);
    exit(1);
}

static int listen_at(const char *port) {
    int on = 1, listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(atoi(port)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&at, sizeof at) || listen(listener, 1024)) fail("listen");
    return listener;
}

static void make_room(struct client *client) {
    size_t needed = client->filled + most_read;
    if (client->filled >= 4) {
        size_t whole = 4 + (size_t)ntohl(*(uint32_t *)client->bytes);
        if (whole > needed) needed = whole;
    }
    if (needed <= client->room) return;
    client->room = needed;
    if (!(client->bytes = realloc(client->bytes, needed))) fail("memory");
}

/* No client has more than `most_answers` under way. */
static void store(struct client *client, const char *frame, size_t size, struct output *to) {
    if (pwrite(to->file, frame, size, to->end) != (ssize_t)size) fail("pwrite");
    to->end += size;
    to->is_written = 1;
    if (client->answers == most_answers) fail("too many requests under way");
    memcpy(&client->correlations[client->answers++], frame + 8, 4);
}

static void serve(struct client *client, const char *frame, size_t size, struct output *from) {
    ssize_t count = ntohl(*(uint32_t *)(frame + size - 4));
    uint32_t head[answer_size / 4] = {htonl(answer_size - 4 + count), *(uint32_t *)(frame + 8)};
    if (from->served + count > from->end) from->served = 0;
    if (send(client->socket, head, sizeof head, MSG_MORE) != sizeof head) fail("send");
    for (ssize_t sent; count; count -= sent)
        if ((sent = sendfile(client->socket, from->file, &from->served, count)) <= 0) fail("sendfile");
}

/* Reads once, and handles the frames that are whole. */
static int take(struct client *client, struct output *outputs, long count, long *next) {
    make_room(client);
    ssize_t got = read(client->socket, client->bytes + client->filled, most_read);
    if (got <= 0) return 0;
    client->filled += got;
    size_t at = 0;
    while (client->filled - at >= 4) {
        size_t size = 4 + (size_t)ntohl(*(uint32_t *)(client->bytes + at));
        if (client->filled - at < size) break;
        const char *frame = client->bytes + at;
        (frame[5] == fetch_key ? serve : store)(client, frame, size, &outputs[(*next)++ % count]);
        at += size;
    }
    memmove(client->bytes, client->bytes + at, client->filled -= at);
    return 1;
}

static void answer(struct client *client) {
    static char bytes[most_answers * answer_size];
    for (int i = 0; i < client->answers; i++) {
        char *one = bytes + i * answer_size;
        *(uint32_t *)one = htonl(answer_size - 4);
        memcpy(one + 4, &client->correlations[i], 4);
    }
    ssize_t size = client->answers * answer_size;
    if (size && write(client->socket, bytes, size) != size) fail("write");
    client->answers = 0;
}

int main(int argc, char **argv) {
    if (argc != 5) {
        fprintf(stderr, "usage: see the head of least.c\n");
        return 2;
    }
    long count = atol(argv[3]), next = 0;
    int is_synced = atoi(argv[4]), listener = listen_at(argv[1]), poll = epoll_create1(0);
    struct output *outputs = calloc(count, sizeof *outputs);
    for (long i = 0; i < count; i++) {
        char path[4096];
        snprintf(path, sizeof path, "%s/%ld", argv[2], i);
        if ((outputs[i].file = open(path, O_RDWR | O_CREAT | O_TRUNC, 0600)) < 0) fail(path);
    }
    struct epoll_event event = {.events = EPOLLIN}, ready[most_ready];
    epoll_ctl(poll, EPOLL_CTL_ADD, listener, &event);
    for (;;) {
        int found = epoll_wait(poll, ready, most_ready, -1);
        for (int i = 0; i < found; i++) {
            struct client *client = ready[i].data.ptr;
            if (!client) {
                int on = 1;
                client = calloc(1, sizeof *client);
                client->socket = accept(listener, NULL, NULL);
                setsockopt(client->socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
                event.data.ptr = client;
                epoll_ctl(poll, EPOLL_CTL_ADD, client->socket, &event);
                ready[i].data.ptr = NULL;
            } else if (!take(client, outputs, count, &next)) {
                close(client->socket);
                free(client->bytes);
                free(client);
                ready[i].data.ptr = NULL;
            }
        }
        for (long i = 0; is_synced && i < count; i++) {
            if (outputs[i].is_written && fdatasync(outputs[i].file)) fail("fdatasync");
            outputs[i].is_written = 0;
        }
        for (int i = 0; i < found; i++)
            if (ready[i].data.ptr) answer(ready[i].data.ptr);
    }
}
