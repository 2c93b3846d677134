/* A short hash of some bytes, as text: for names, and for detecting changes. Pure. */
#ifndef KATENA_BASE_FINGERPRINT_H
#define KATENA_BASE_FINGERPRINT_H

#include <stddef.h>

#define FINGERPRINT_MAX 33

/* 32 hexadecimal digits. Objects keep them, so they stay the same from release to release. */
void fingerprint(char out[FINGERPRINT_MAX], const void *bytes, size_t len);

#endif
