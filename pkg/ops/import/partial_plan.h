/* What a partial restore does with each object, beyond the rules of helpers/revive.h. Pure. */
#ifndef KATENA_IMPORT_PARTIAL_PLAN_H
#define KATENA_IMPORT_PARTIAL_PLAN_H

#include <jansson.h>
#include <stdbool.h>

/* The restored objects are copies if either name differs from the root's. */
struct partial_names {
    const json_t *root;    /* the selected object or Namespace, as the backup has it */
    const char *name;      /* that it gets */
    const char *namespace; /* that namespaced objects get */
};

/* Why an object is not restored; "": a controller creates it; NULL: it is restored. A constant. */
const char *partial_skips(const char *resource, const json_t *object, const struct partial_names *names);
/* What may surprise the user once it is restored; NULL: nothing. A constant. */
const char *partial_caveat(const char *resource, const json_t *object, const struct partial_names *names);

/* The object as it is to be created, without owners and field managers; the caller's. */
json_t *partial_object(const char *resource, const json_t *object, const struct partial_names *names);

/* Whether two objects have the same content, apart from what the cluster assigns. */
bool partial_same(const char *resource, const json_t *a, const json_t *b);
/* The update that gives an existing object the wanted content; the caller's. */
json_t *partial_replacement(const char *resource, const json_t *wanted, const json_t *existing);

/* On a Namespace, while a restore into it is unfinished: "FINGERPRINT TIME", of the command and of the
 * backup. Without it, a repeated command would take a later time for "1h", or the half-restored state as the
 * latest. */
#define PARTIAL_UNFINISHED "katena.io/restoring"

#endif
