/*
 * registries.yaml, in the format of k3s: mirrors, rewrites, logins and TLS settings
 * (docs/workloads/images.md). This parses and validates the file, and answers questions about its contents.
 * registries_render.h turns them into containerd's configuration.
 *
 * The contents are an object:
 *
 *     "mirrors"    REGISTRY: {"endpoints": [{"url", "host", "ownPath"}], "rewrite": {PATTERN: REPLACEMENT}}
 *     "configs"    HOST: {"auth", "tls"}, with the file's keys
 *     "noDefault"  a registry that has mirrors is never contacted itself
 *
 * Names are normalised, and "*" stands for all others. NULL is like an empty file. Any thread.
 */
#ifndef KATENA_CRI_REGISTRIES_H
#define KATENA_CRI_REGISTRIES_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

#define REGISTRIES_FILE "registries.yaml"
#define REGISTRIES_ANY "*"
#define REGISTRIES_HUB "docker.io"

/* The contents, the caller's. Appends a string to mistakes for each one, without any value of the file;
 * the contents are of no use then. Checks that the files which it names can be read. */
json_t *registries_parse(const char *text, size_t len, bool no_default, json_t *mistakes);
/* The same for a file; each mistake begins with its path. */
json_t *registries_read(const char *path, bool no_default, json_t *mistakes);

/* The entry of "mirrors" or "configs" that applies to a name. Borrowed; NULL: none. */
json_t *registries_entry(const json_t *registries, const char *section, const char *name);

/*
 * containerd cannot rewrite. So the mirrors of a registry with rewrites get a registry name of their own, an
 * alias. An image is pulled under that name and then renamed.
 */

/* Of a key of "mirrors". The caller's. */
char *registries_alias(const char *key);
/* Whether an image name is on such a registry, which pods must not use. */
bool registries_is_alias(const char *image);

struct registry_route {
    char *alias; /* the repository to pull first, the caller's; NULL: none */
    bool direct; /* whether the image's own name leads to any endpoint */
};
/* repository: with its registry, as in "docker.io/library/nginx". */
struct registry_route registries_route(const json_t *registries, const char *repository);

#endif
