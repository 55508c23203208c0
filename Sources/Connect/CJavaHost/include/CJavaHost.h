#ifndef MARTLET_CJAVAHOST_H
#define MARTLET_CJAVAHOST_H

#include <sys/types.h>

// The descriptor from which the JVM reads the host's source.
enum { MT_JAVA_SOURCE_DESCRIPTOR = 3 };

// Returns the files of Host/, one after the other, with the main class first.
const char *_Nonnull mt_java_host_source(void);

// Starts the program `arguments[0]` in a process group of its own. The kernel kills it when the calling
// thread ends. Returns 0 or an errno value.
//
// The child has `channel` as its standard input, `errors` as its standard error, an in-memory file
// with `source` as descriptor 3, and empty in-memory files as descriptors 4 and 5.
int mt_spawn_java(char *_Nullable const *_Nonnull arguments, const char *_Nonnull source,
                  int channel, int errors, pid_t *_Nonnull child);

#endif
