/* Protects the volumes that another cluster on this host may still use. Any thread that may block. */
#ifndef KATENA_VOLUME_FOREIGN_VOLUME_H
#define KATENA_VOLUME_FOREIGN_VOLUME_H

#include "base/err.h"

#include <jansson.h>

/* ERR_FORBIDDEN: the data of this local volume must not be deleted, because katena has not provisioned it,
 * and it is in the data directory of k3s or the like. err may be NULL. */
int foreign_volume_check(const json_t *volume, struct err *err);

#endif
