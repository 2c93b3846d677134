/*
 * The string formats that Kubernetes supports in schemas, such as "uuid" and "date-time". Pure; any thread.
 */
#ifndef KATENA_OBJECT_FORMAT_H
#define KATENA_OBJECT_FORMAT_H

#include <stdbool.h>
#include <stddef.h>

bool format_known(const char *format);
/* text has a NUL behind its len bytes. Any text fits a format that is not known. */
bool format_fits(const char *format, const char *text, size_t len);

#endif
