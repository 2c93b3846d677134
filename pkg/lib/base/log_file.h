/*
 * Limits the size of a log that another process keeps open with O_APPEND, and cannot be told to reopen. That
 * process may be older than this one, and needs no reader to stay alive. Any thread that may block.
 */
#ifndef KATENA_BASE_LOG_FILE_H
#define KATENA_BASE_LOG_FILE_H

#include <sys/types.h>

/* If the file has more than max_bytes, moves the last max_bytes to PATH.1 and empties it, also if the disk is
 * too full for that copy. A line that is written in that moment may be lost. Otherwise it costs one stat. A
 * missing file is fine. */
void log_file_limit(const char *path, off_t max_bytes);

#endif
