#include "buffer.h"

#include <stdlib.h>
#include <string.h>

#include "spare.h"

#define MC_PART ((size_t)1 << 17)

void mc_buffer_set_sink(mc_buffer *buffer, mc_sink sink, void *context) {
    uint8_t *bytes = mc_spare_take(MC_SPARE_OUTPUT);
    if (!bytes) bytes = malloc(MC_PART);
    *buffer = (mc_buffer){bytes, 0, bytes ? MC_PART : 0, sink, context};
}

void mc_buffer_free(mc_buffer *buffer) {
    if (buffer->sink && buffer->capacity == MC_PART)
        mc_spare_keep(MC_SPARE_OUTPUT, buffer->bytes, free);
    else free(buffer->bytes);
    buffer->bytes = NULL;
    buffer->count = buffer->capacity = 0;
}

mc_status mc_buffer_reserve(mc_buffer *buffer, size_t wanted, size_t limit) {
    if (limit > MC_LARGEST) limit = MC_LARGEST;
    if (wanted > MC_LARGEST || buffer->count > limit) return MC_TOO_LARGE;
    if (buffer->sink && buffer->count > 0) {
        if (!buffer->sink(buffer->context, buffer->bytes, buffer->count)) return MC_TOO_LARGE;
        buffer->count = 0;
    }
    size_t most = limit + 1;
    if (buffer->capacity - buffer->count >= wanted && buffer->bytes) return MC_OK;
    size_t capacity = buffer->capacity * 2;
    if (capacity < buffer->count + wanted) capacity = buffer->count + wanted;
    if (capacity > most) capacity = most;
    if (capacity <= buffer->capacity) return MC_OK;
    uint8_t *bytes = realloc(buffer->bytes, capacity);
    if (!bytes) return MC_FAILED;
    buffer->bytes = bytes;
    buffer->capacity = capacity;
    return MC_OK;
}

mc_status mc_buffer_make_room(mc_buffer *buffer, size_t estimate, size_t limit) {
    return mc_buffer_reserve(buffer, buffer->sink ? MC_PART : estimate, limit);
}

mc_status mc_buffer_append(const void *bytes, size_t count, mc_buffer *buffer) {
    mc_status status = mc_buffer_reserve(buffer, count, MC_LARGEST);
    if (status != MC_OK) return MC_FAILED;
    if (count > 0) memcpy(buffer->bytes + buffer->count, bytes, count);
    buffer->count += count;
    return MC_OK;
}
