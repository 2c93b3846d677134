/*
 * The kinds that a CustomResourceDefinition defines: one for each of its versions. Unlike the forms of
 * built-in kinds (kind/form.h), each version has its own rules. So a request works in the version that it
 * names, and objects are converted when they are read from the store and written to it.
 *
 * Most definitions in a cluster are large and rarely used. So a version keeps its schema as compressed text,
 * and builds the tree when the first object needs it.
 *
 * A definition is replaced when its spec changes. Kind sets share it by reference counting. Any thread.
 */
#ifndef KATENA_OBJECT_CRD_H
#define KATENA_OBJECT_CRD_H

#include "object/apply/field_set.h"
#include "object/custom/structural.h"
#include "object/kind_set.h"

#include <pthread.h>
#include <stdatomic.h>

#define CRD_GROUP "apiextensions.k8s.io"
#define CRD_RESOURCE "customresourcedefinitions"
#define CRD_FINALIZER "customresourcecleanup.apiextensions.k8s.io"
#define CRD_APPROVAL "api-approved.kubernetes.io" /* an annotation */
#define CRD_TERM "custom"                         /* in the chain: every custom object has it */
#define CRD_HASH_SIZE 16

/* What a higher layer makes of a schema's JSON when it first needs it: see crd_rules. */
struct crd_rules_type {
    void *(*make)(const json_t *schema); /* may return NULL */
    void (*free)(void *rules);
};

struct crd_version {
    struct crd *crd;
    struct schema_kind kind;
    struct schema_message message, list_message; /* their names; they have no fields */
    /* Paths of the subresource scale, as ".spec.replicas"; NULL: none. */
    const char *spec_replicas, *status_replicas, *label_selector;
    unsigned char secret[16]; /* random: a key for hashes of objects */

    /* Private to crd_schema.c. */
    void *_packed;
    size_t _packed_len, _text_len;
    _Atomic(struct structural *) _tree;
    _Atomic(const struct crd_rules_type *) _rules_type;
    void *_rules;
};

struct crd {
    const char *name; /* "crates.example.com" */
    struct crd_version *versions, *storage;
    size_t version_count;
    bool established; /* it has its names; otherwise all of its kinds are hidden */
    const json_t
        *webhook;   /* spec.conversion.webhook, not to be counted; NULL: versions differ by name alone */
    bool stands_in; /* for one that is gone (context/custom_kinds.h) */
    unsigned char hash[CRD_HASH_SIZE];

    /* All that changes; set by whoever follows the chain. */
    atomic_bool terminating;
    atomic_bool unsettled; /* its status may have to change: see crd_status.h */
    atomic_bool retired;   /* it was replaced or deleted */

    atomic_uint _references;
    struct field_arena _arena;
    pthread_mutex_t _lock; /* held while a tree or rules are made */
};

/* A definition with one reference, from an object that stays the caller's. NULL when it lacks names or a
 * storage version: it came into the chain by another way than the API. */
struct crd *crd_new(const json_t *object, bool established);
/* Of all that crd_new reads of the object. */
void crd_hash(unsigned char out[CRD_HASH_SIZE], const json_t *object, bool established);
struct crd *crd_hold(struct crd *crd);
void crd_release(struct crd *crd); /* NULL: nothing */

/* The version that an object's apiVersion names; NULL: the definition has none such. */
struct crd_version *crd_version_of(const struct crd *crd, const json_t *object);

/* A version's openAPIV3Schema, which the caller owns. */
json_t *crd_source(const struct crd_version *version);
/* Its tree, and its rules, of which a program has one type. They live as long as the definition. */
const struct structural *crd_schema(struct crd_version *version);
const void *crd_rules(struct crd_version *version, const struct crd_rules_type *type);
/* Whether both are made, so that asking for them costs nothing. */
bool crd_is_compiled(const struct crd_version *version);

/* Makes an object one of this version as it is defined now: apiVersion, kind, no unknown members, defaults.
 * Returns whether that changed it. */
bool crd_fit(struct crd_version *version, json_t *object);
/* The same without defaults. */
bool crd_prune(struct crd_version *version, json_t *object);

/* The built-in kinds and those of the definitions, which name other resources, as a set with one reference.
 */
const struct kind_set *kind_set_new(struct crd *const *crds, size_t count);

void crd__schema_keep(struct crd_version *version, const json_t *schema);
void crd__schema_free(struct crd_version *version);

#endif
