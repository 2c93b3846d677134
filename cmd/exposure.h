/* The report on a stolen node (health/exposure.h), for `katena node exposure` and `node remove
 * --compromised`. */
#ifndef KATENA_CMD_EXPOSURE_H
#define KATENA_CMD_EXPOSURE_H

#include "remote.h"

#include <stdint.h>

/* Parses the value of --since. */
int exposure_since(int64_t *out_us, const char *text, struct err *err);

/* Also after the node's removal. since_us 0: without changes. *out is the caller's. */
int exposure_gather(struct remote *remote, const char *node, int64_t since_us, json_t **out, struct err *err);
/* Does nothing for NULL, or with -o json. */
void exposure_print(const json_t *report);

/* Sets the member "exposure" of a removal's result. The removal has succeeded, so a failure is only a
 * warning. */
void exposure_attach(json_t *result, struct remote *remote, const char *node, int64_t since_us);

#endif
