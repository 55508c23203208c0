#ifndef MARTLET_CCONSOLEPAGE_H
#define MARTLET_CCONSOLEPAGE_H

// The text of a file in Page/; NULL for a name that none has.
const char *_Nullable console_page_file(const char *_Nonnull name);

#endif
