/* The part of `katena check` about the kinds of volumes that this host can hold. It loads no module. */
#ifndef KATENA_CMD_CHECK_STORAGE_H
#define KATENA_CMD_CHECK_STORAGE_H

#include <jansson.h>

/* A new array of {"message"}, one for each kind, with "remedy" where the host lacks something. */
json_t *check_storage(void);

#endif
