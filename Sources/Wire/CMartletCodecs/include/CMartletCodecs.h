#ifndef MARTLET_CCOMPRESSION_H
#define MARTLET_CCOMPRESSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#pragma clang assume_nonnull begin

// CRC-32C (Castagnoli, RFC 3720 appendix B.4) of `count` bytes, continuing from `crc` (0 to start).
// Uses the processor's CRC instructions if they are available.
uint32_t mc_crc32c(uint32_t crc, const void *bytes, size_t count);

// The table-based fallback of `mc_crc32c`, exposed for tests.
uint32_t mc_crc32c_tables(uint32_t crc, const void *bytes, size_t count);

// CRC-32 of ISO 3309 (zlib's, gzip's and that of Kafka's message formats 0 and 1).
uint32_t mc_crc32(uint32_t crc, const void *bytes, size_t count);

// Receives a part of a decompressor's output. Returning false stops it with MC_TOO_LARGE.
typedef bool (*mc_sink)(void *context, const void *bytes, size_t count);

// A growable output buffer for a codec.
typedef struct {
    uint8_t *_Nullable bytes;
    size_t count;
    size_t capacity;
    mc_sink _Nullable sink;
    void *_Nullable context;
} mc_buffer;

typedef enum {
    MC_OK = 0,
    MC_CORRUPT,    // the input is not valid
    MC_TRUNCATED,  // the input is truncated
    MC_TOO_LARGE,  // the output would exceed the limit
    MC_FAILED      // out of memory, or the library rejected its parameters
} mc_status;

void mc_buffer_free(mc_buffer *buffer);
// Makes an empty buffer pass its content to `sink` instead of growing. It then holds 128 KiB, or
// one larger snappy block, and reuses the thread's memory. The last part stays in the buffer.
void mc_buffer_set_sink(mc_buffer *buffer, mc_sink sink, void *context);
// Appends bytes unchanged. Returns MC_OK or MC_FAILED.
mc_status mc_buffer_append(const void *bytes, size_t count, mc_buffer *buffer);

// Each decompressor appends to `out` and stops once `out->count` would exceed `limit`. The output
// so far stays in `out`, for which at most `limit` + 1 bytes are reserved.

// One or more concatenated gzip members; trailing data is ignored.
mc_status mc_gzip_decompress(const void *bytes, size_t count, size_t limit, mc_buffer *out);
// Deflate data without a wrapper (RFC 1951).
mc_status mc_inflate(const void *bytes, size_t count, size_t limit, mc_buffer *out);
// One raw snappy block.
mc_status mc_snappy_decompress(const void *bytes, size_t count, size_t limit, mc_buffer *out);
// One lz4 frame; trailing data is ignored.
mc_status mc_lz4_decompress(const void *bytes, size_t count, size_t limit, mc_buffer *out);
// Concatenated zstd frames, with a window of at most 1 << `window_log` bytes.
mc_status mc_zstd_decompress(
    const void *bytes, size_t count, int window_log, size_t limit, mc_buffer *out);

// Each compressor appends to `out`. Returns MC_OK or MC_FAILED.

mc_status mc_gzip_compress(const void *bytes, size_t count, int level, mc_buffer *out);
// Deflate blocks without a wrapper. None is marked as the last, and they end at a byte boundary.
mc_status mc_deflate_blocks(const void *bytes, size_t count, int level, mc_buffer *out);
// One raw snappy block prefixed with its length as a big-endian 32-bit integer.
mc_status mc_snappy_compress(const void *bytes, size_t count, mc_buffer *out);
// One frame of independent 64 KiB blocks. Level 0 is the fast compressor, 3 to 12 are LZ4 HC.
mc_status mc_lz4_compress(const void *bytes, size_t count, int level, mc_buffer *out);
mc_status mc_zstd_compress(const void *bytes, size_t count, int level, mc_buffer *out);

#pragma clang assume_nonnull end

#endif
