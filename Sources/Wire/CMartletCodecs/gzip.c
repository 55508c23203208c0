#if !__has_include(<zlib.h>)
#error "zlib.h is missing: install zlib1g-dev (Debian) or zlib (Homebrew)"
#endif

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "buffer.h"
#include "spare.h"

// zlib has 32-bit lengths, so longer input and output are passed in chunks.
static uInt part(size_t count) { return count > UINT_MAX / 2 ? UINT_MAX / 2 : (uInt)count; }

static mc_status inflate_members(
    z_stream *stream, const uint8_t *bytes, size_t count, size_t limit, mc_buffer *out) {
    size_t used = 0;
    size_t first = count < 1 << 20 ? count * 4 + 256 : count * 2;
    for (;;) {
        mc_status status = mc_buffer_make_room(out, first, limit);
        if (status != MC_OK) return status;
        first = 1 << 14;
        uInt given = part(count - used), room = part(out->capacity - out->count);
        stream->next_in = (Bytef *)(bytes + used);
        stream->avail_in = given;
        stream->next_out = out->bytes + out->count;
        stream->avail_out = room;
        int result = inflate(stream, Z_NO_FLUSH);
        used += given - stream->avail_in;
        out->count += room - stream->avail_out;
        if (out->count > limit) return MC_TOO_LARGE;
        if (result == Z_STREAM_END) {
            // A gzip magic number starts another member; other data is ignored, as in Java.
            if (count - used < 2 || bytes[used] != 0x1F || bytes[used + 1] != 0x8B) return MC_OK;
            if (inflateReset(stream) != Z_OK) return MC_FAILED;
        } else if (result == Z_MEM_ERROR) {
            return MC_FAILED;
        } else if (result != Z_OK && result != Z_BUF_ERROR) {
            return MC_CORRUPT;
        } else if (stream->avail_out > 0 && used == count) {
            return MC_TRUNCATED;
        }
    }
}

static void free_stream(void *stream) {
    inflateEnd(stream);
    free(stream);
}

static mc_status run(int window, const void *bytes, size_t count, size_t limit, mc_buffer *out) {
    if (count > MC_LARGEST) return MC_FAILED;
    z_stream *spare = mc_spare_take(MC_SPARE_GZIP);
    z_stream *stream = spare ? spare : calloc(1, sizeof *stream);
    if (!stream) return MC_FAILED;
    if ((spare ? inflateReset2(stream, window) : inflateInit2(stream, window)) != Z_OK) {
        free_stream(stream);
        return MC_FAILED;
    }
    mc_status status = inflate_members(stream, bytes, count, limit, out);
    mc_spare_keep(MC_SPARE_GZIP, stream, free_stream);
    return status;
}

mc_status mc_gzip_decompress(const void *bytes, size_t count, size_t limit, mc_buffer *out) {
    // Adding 16 selects the gzip wrapper, header and CRC-32 included.
    return run(15 + 16, bytes, count, limit, out);
}

mc_status mc_inflate(const void *bytes, size_t count, size_t limit, mc_buffer *out) {
    // A negative window size selects raw deflate.
    return run(-15, bytes, count, limit, out);
}

static mc_status deflate_all(
    int window, int flush, const void *bytes, size_t count, int level, mc_buffer *out) {
    z_stream stream;
    memset(&stream, 0, sizeof stream);
    if (count > UINT_MAX / 2) return MC_FAILED;
    if (deflateInit2(&stream, level, Z_DEFLATED, window, 8, Z_DEFAULT_STRATEGY) != Z_OK)
        return MC_FAILED;
    // The bound does not include the empty block that ends a Z_SYNC_FLUSH.
    uLong bound = deflateBound(&stream, (uLong)count) + 16;
    mc_status status = mc_buffer_reserve(out, bound, MC_LARGEST);
    if (status == MC_OK) {
        stream.next_in = (Bytef *)bytes;
        stream.avail_in = (uInt)count;
        stream.next_out = out->bytes + out->count;
        stream.avail_out = part(out->capacity - out->count);
        uInt room = stream.avail_out;
        int result = deflate(&stream, flush);
        if (flush == Z_FINISH ? result != Z_STREAM_END : result != Z_OK || stream.avail_out == 0)
            status = MC_FAILED;
        out->count += room - stream.avail_out;
    }
    deflateEnd(&stream);
    return status;
}

mc_status mc_gzip_compress(const void *bytes, size_t count, int level, mc_buffer *out) {
    return deflate_all(15 + 16, Z_FINISH, bytes, count, level, out);
}

mc_status mc_deflate_blocks(const void *bytes, size_t count, int level, mc_buffer *out) {
    return deflate_all(-15, Z_SYNC_FLUSH, bytes, count, level, out);
}
