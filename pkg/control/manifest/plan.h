/*
 * Reads the objects of a manifest, and decides which file wins when several define the same object. Pure.
 *
 * Nodes do not see each other's directories, so each object has a mark that identifies its source file:
 * {"node", "file", "modified", "digest"}. It is a single annotation, so that a merge after a partition cannot
 * split it.
 */
#ifndef KATENA_MANIFEST_PLAN_H
#define KATENA_MANIFEST_PLAN_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

#define MANIFEST_MARK \
    "katena.io/manifest" /* the annotation, and a label with the fingerprint of the file's name */

/* The objects of a file, those of Lists too, each with its mark; the caller's. NULL when any is none. */
json_t *manifest_objects(const struct buf *text, const char *node, const char *file, int64_t modified_us,
                         struct err *err);

/* The mark of an object, the caller's; NULL: it has none. */
json_t *manifest_mark(const json_t *object);

/* The names of a file's objects, in a form that other nodes can be sent; the caller's. */
json_t *manifest_index(const json_t *objects);
/* Whether the file defines this stored object. */
bool manifest_index_has(const json_t *index, const json_t *live);

enum manifest_verdict {
    MANIFEST_APPLIES,
    MANIFEST_AGREES,     /* a newer file says the same: its mark stays */
    MANIFEST_WINS,       /* an older file says something else */
    MANIFEST_LOSES,      /* a newer one does */
    MANIFEST_TAKES_OVER, /* the file of its mark has ceased to define it; for the caller to find out */
};
/* Of two marks; that of the live object may be NULL. */
enum manifest_verdict manifest_judge(const json_t *ours, const json_t *live);

/* Whether the live object has the mark of another file, and that is the older one. */
bool manifest_supersedes(const json_t *ours, const json_t *live);

/* Whether an object that cannot be changed as its file says is deleted and created again. */
bool manifest_may_replace(const json_t *object, const json_t *live);

/* Whether a value of the option `disable` means a file: it is the file's name without the extension, or the
 * path of a directory above it. */
bool manifest_has_name(const char *file, const char *name);

/* Whether a stored object can be deleted when its file is disabled, without losing or exposing data. */
bool manifest_may_delete(const json_t *live);

/* What to send for an object in place of the live one, which may be NULL. The caller's. */
json_t *manifest_request(const json_t *object, const json_t *live, enum manifest_verdict verdict,
                         bool namespaced);

#endif
