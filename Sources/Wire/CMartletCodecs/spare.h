#ifndef MARTLET_SPARE_H
#define MARTLET_SPARE_H

// Creating a context costs as much as decompressing a small batch, so each thread keeps one object
// of each of these kinds.
typedef enum { MC_SPARE_OUTPUT, MC_SPARE_GZIP, MC_SPARE_LZ4, MC_SPARE_ZSTD, MC_SPARES } mc_spare;

// Returns the thread's object, which the caller then owns, or NULL.
void *mc_spare_take(mc_spare kind);

// Keeps an object for the thread's next call. `destroy` frees it when the thread ends.
void mc_spare_keep(mc_spare kind, void *object, void (*destroy)(void *));

#endif
