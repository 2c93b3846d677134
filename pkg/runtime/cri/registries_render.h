/* Turns the contents of registries.yaml (registries.h) into containerd's configuration. Pure. */
#ifndef KATENA_CRI_REGISTRIES_RENDER_H
#define KATENA_CRI_REGISTRIES_RENDER_H

#include "base/buf.h"

#include <jansson.h>

/* The text of each hosts.toml by the name of its directory: an object, the caller's. */
json_t *registries_render_hosts(const json_t *registries);

/* Appends the logins for config.toml. table: the name of the CRI plugin's, without brackets. */
void registries_render_logins(struct buf *out, const json_t *registries, const char *table);

#endif
