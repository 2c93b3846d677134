/* A short text that differs where bytes do: for names, and for telling whether something has changed. Pure.
 */
#ifndef KATENA_BASE_FINGERPRINT_H
#define KATENA_BASE_FINGERPRINT_H

#include <stddef.h>

#define FINGERPRINT_MAX 33

/* 32 hexadecimal digits. Objects keep them, so they stay the same from release to release. */
void fingerprint(char out[FINGERPRINT_MAX], const void *bytes, size_t len);

#endif
