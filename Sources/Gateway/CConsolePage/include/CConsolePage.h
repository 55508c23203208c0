#ifndef MARTLET_CCONSOLEPAGE_H
#define MARTLET_CCONSOLEPAGE_H

// Returns the contents of a file in Page/, or NULL if there is no such file.
const char *_Nullable console_page_file(const char *_Nonnull name);

#endif
