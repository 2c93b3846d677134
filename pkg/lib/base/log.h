/*
 * The log of a node: one line per event on standard error, "time level component: text". Only code with side
 * effects logs; the pure core reports through its results.
 */
#ifndef KATENA_BASE_LOG_H
#define KATENA_BASE_LOG_H

#include <stdbool.h>

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_INFO, LOG_LEVEL_WARN, LOG_LEVEL_ERROR };

/* The lowest level that is written; LOG_LEVEL_INFO until set. Any thread. */
void log_set_level(enum log_level level);

/* "text", or "json": {"time", "level", "component", "msg"}. False for any other. Any thread. */
bool log_set_format(const char *name);
/* For a child process. */
enum log_level log_current_level(void);
const char *log_current_format(void);

/* Writes one line; component is a short name such as "kubelet". Any thread. */
void log_write(enum log_level level, const char *component, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#define log_debug(...) log_write(LOG_LEVEL_DEBUG, __VA_ARGS__)
#define log_info(...) log_write(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_warn(...) log_write(LOG_LEVEL_WARN, __VA_ARGS__)
#define log_error(...) log_write(LOG_LEVEL_ERROR, __VA_ARGS__)

#endif
