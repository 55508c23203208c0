#include "spare.h"

#include <pthread.h>
#include <stdlib.h>

typedef struct {
    void *object;
    void (*destroy)(void *);
} slot;

static pthread_once_t once = PTHREAD_ONCE_INIT;
static pthread_key_t key;
static int has_key;

static void free_slots(void *pointer) {
    slot *slots = pointer;
    for (int kind = 0; kind < MC_SPARES; kind++)
        if (slots[kind].object) slots[kind].destroy(slots[kind].object);
    free(slots);
}

static void create_key(void) { has_key = pthread_key_create(&key, free_slots) == 0; }

// Returns NULL if the slots cannot be allocated.
static slot *thread_slots(void) {
    pthread_once(&once, create_key);
    if (!has_key) return NULL;
    slot *slots = pthread_getspecific(key);
    if (slots) return slots;
    slots = calloc(MC_SPARES, sizeof *slots);
    if (slots && pthread_setspecific(key, slots) == 0) return slots;
    free(slots);
    return NULL;
}

void *mc_spare_take(mc_spare kind) {
    slot *slots = thread_slots();
    if (!slots) return NULL;
    void *object = slots[kind].object;
    slots[kind].object = NULL;
    return object;
}

void mc_spare_keep(mc_spare kind, void *object, void (*destroy)(void *)) {
    slot *slots = thread_slots();
    if (slots && !slots[kind].object) slots[kind] = (slot){object, destroy};
    else destroy(object);
}
