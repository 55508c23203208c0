#if !__has_include(<zstd.h>)
#error "zstd.h is missing: install libzstd-dev (Debian) or zstd (Homebrew)"
#endif

#include <zstd.h>
