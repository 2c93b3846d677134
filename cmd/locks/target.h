/*
 * The object that a command is about, as {"group", "version", "resource", "kind", "namespace", "name"}, and
 * requests for it. Only custom kinds are looked up at the node; "shortName" is set if one was found by that.
 * The caller owns *out.
 */
#ifndef KATENA_CMD_LOCKS_TARGET_H
#define KATENA_CMD_LOCKS_TARGET_H

#include "remote.h"

#include "chain/key.h"

#define TARGET_TIMEOUT_S 90

/* From KIND/NAME or KIND NAME. namespace NULL: that of the context. */
int target_of_words(json_t **out, struct remote *remote, const char *namespace, int count, char **words,
                    struct err *err);
int target_of_manifest(json_t **out, struct remote *remote, const char *namespace, const json_t *manifest,
                       struct err *err);

/* Borrows from the target. */
struct resource_key target_key(const json_t *target);

/* A POST goes to the collection, and a PATCH is a merge patch. parameters has names and values in turn, up to
 * a NULL; it, body and out may be NULL. */
int target_ask(struct remote *remote, const json_t *target, const char *method, const char *const *parameters,
               const json_t *body, json_t **out, struct err *err);

#endif
