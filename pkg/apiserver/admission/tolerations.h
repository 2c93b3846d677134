/* Default toleration seconds: how long a pod tolerates a node that is not ready, or unreachable. */
#ifndef KATENA_ADMISSION_TOLERATIONS_H
#define KATENA_ADMISSION_TOLERATIONS_H

#include <stdbool.h>
#include <stdint.h>

/* Seconds, as the options have them; NULL: 300. */
struct toleration_options {
    const char *not_ready, *unreachable;
};

/* Of one of those texts; negative: it is no number of seconds. */
int64_t toleration_seconds(const char *text);

#endif
