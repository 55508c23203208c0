#ifndef MARTLET_CFILECALLS_H
#define MARTLET_CFILECALLS_H

#include <stddef.h>
#include <stdint.h>

#pragma clang assume_nonnull begin

// Linux calls that Swift's Glibc module does not import.

// Starts writeback of a file's dirty pages, without waiting for it.
void mf_start_writing(int file);

// Writes the dirty pages of a range and waits for them, without making them durable. Returns -1
// after an error, which a later sync of this descriptor does not report again.
int mf_write_range(int file, int64_t position, size_t count);

// Writes the dirty pages of the whole file system that holds a file, and waits for them. Returns -1
// after an error, which the syncs of the affected files report too.
int mf_write_file_system(int file);

// Stops reads from updating the file's access time, if the process owns the file.
void mf_skip_access_times(int file);

// Turns direct I/O on or off for an open file. Returns 1 if that changed the setting, and 0 if it
// was already in effect or the file system does not support it.
int mf_set_direct(int file, int is_direct);

// Like `pread`, but only from the page cache. Fails with EAGAIN instead of waiting for the disk.
// The read is short where the cached range or the file ends (even 0 bytes on Linux 5.9 and 5.10).
long mf_read_cached(int file, int64_t position, void *bytes, size_t count);

// Loads a range into the page cache without copying it, and waits for completion. Returns the
// number of bytes loaded, which is lower at the end of the file or after an error.
//
// Readahead is left to the device's `read_ahead_kb`. A larger readahead would delay syncs, which
// queue behind those reads.
size_t mf_bring_in(int file, int64_t position, size_t count);

// Returns 1 if `count` bytes at `position` are in the page cache, and 0 if not. Returns -1 if the
// kernel cannot report this or the file cannot be read.
int mf_is_cached(int file, int64_t position, size_t count);

// Returns the free pages of the heap to the operating system.
void mf_trim_heap(void);

#pragma clang assume_nonnull end

#endif
