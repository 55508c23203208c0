#ifndef MARTLET_BUFFER_H
#define MARTLET_BUFFER_H

#include "CMartletCodecs.h"

// The largest limit for which the size calculations cannot overflow.
#define MC_LARGEST ((size_t)1 << 46)

// Reserves at least `wanted` more bytes, but at most `limit` + 1 in total: the extra byte detects
// output beyond the limit. Returns MC_TOO_LARGE if that byte is already used.
mc_status mc_buffer_reserve(mc_buffer *buffer, size_t wanted, size_t limit);

// Reserves room for a decompressor that can continue with any amount.
mc_status mc_buffer_make_room(mc_buffer *buffer, size_t estimate, size_t limit);

#endif
