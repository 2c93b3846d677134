/*
 * Per-kind rules: how the API handles the objects of a kind.
 *
 * api/ defines a kind as data, and names its rules. The rules are a table of functions in a file under this
 * folder (core/core_pod.c, core/core_namespace.c). Everything specific to one kind is there, and code that
 * works with objects of any kind calls it through this header. An omitted member means the default behaviour.
 *
 * All functions are pure and run on any thread; time is an argument.
 */
#ifndef KATENA_KIND_KIND_H
#define KATENA_KIND_KIND_H

#include "chain/tx.h"
#include "kind/semantics.h"
#include "object/names.h"

/* Finds what is wrong with an object; old is NULL where there was none. */
typedef void validate_kind(struct field_errors *errors, const json_t *object, const json_t *old);

/* A subresource that is a part of its object, other than status. */
struct kind_part {
    const char *subresource; /* NULL ends a list of them */
    /* Puts the part into object, which has the live one's members (and a spec of its own). */
    void (*take)(json_t *object, const json_t *sent);
    validate_kind *validate; /* what came of it, beside metadata; may be NULL */
};
/* NULL: it is none. */
const struct kind_part *kind_part(const struct schema_kind *kind, const char *subresource);

/* What a controller did to an object on the side of a partition that lost. */
struct kind_change {
    const json_t *before, *after; /* NULL: there was none, it is gone */
    const char *subresource;
    bool deletes;
};

/* What an object is found by, beside its name and its owners. */
struct kind_terms {
    struct tx_index_term items[TX_INDEX_TERMS_MAX];
    size_t count;
    char numbers[TX_INDEX_TERMS_MAX][8]; /* for values that are no texts of the object */
};
/* Adds a term while there is room; value is borrowed. */
void kind_terms_add(struct kind_terms *terms, const char *name, const char *value);
/* The same for a number from 1 to 65535, once. */
void kind_terms_add_port(struct kind_terms *terms, const char *name, int64_t port);
/* Those of an object: its owners, and what its kind has. */
void kind_terms_collect(struct kind_terms *terms, const struct schema_kind *kind, const json_t *object);

/* So much of something that another object has: a claim on its counter (state/counter.h). */
struct kind_take {
    const char *resource, *object; /* of the core group; in the taker's namespace, if it has one */
    const char *name;
    int64_t amount;
    const char
        *term; /* all who take of the object have its name as this term; NULL: they are in its namespace */
    const char *mention; /* stands in the text of all who take the same */
};
#define KIND_TAKES_MAX 64
struct kind_takes {
    struct kind_take items[KIND_TAKES_MAX];
    size_t count;
};

/* Of a kind whose objects are renewed by a timestamp that need not be stored (docs/internals/leases.md). */
struct kind_renewal {
    int64_t (*time_us)(const json_t *object);     /* 0: it has none */
    int64_t (*duration_us)(const json_t *object); /* for which that is good; 0: it does not say */
    void (*set)(json_t *object, int64_t time_us);
};

struct table__function;

struct kind_rules {
    /* ---- what is written ---- */

    name_check *name; /* metadata.name of a new object */
    /* Sets defaults that depend on other fields. Those of the schema, and of messages that several kinds
     * have, are set. */
    void (*defaults)(json_t *object);
    /* Completes a new object. Its status is empty, unless its kind brings one. */
    void (*create)(json_t *object, int64_t now_us);
    bool brings_status;
    /* Keeps what no update of the whole object changes, beside metadata and status. */
    void (*update)(json_t *object, const json_t *live);
    const struct kind_part *parts;
    bool counts_annotations, counts_labels; /* in metadata.generation, too */

    /* ---- what is found in it ---- */

    validate_kind *validate; /* beside metadata and enumerated fields */
    bool enumerates;         /* it judges the enumerated fields as well */
    bool strict_texts;       /* none may have U+0000, not even annotations */
    bool any_finalizers;     /* also names without a domain and a slash */
    validate_kind *status;   /* an update of the subresource status, beside metadata */
    /* Adds texts about a valid object that is hardly meant so. */
    void (*warn)(json_t *out, const json_t *object, const json_t *old);
    const struct table__function *cells; /* for its columns: see table_internal.h */

    /* ---- its admission ---- */

    bool configures_admission; /* no webhook or policy judges it, so that a broken one can be taken away */
    bool free_of_quota;        /* no quota counts it */
    bool grows_in_quota;       /* an update may take more of one */
    bool is_charged;           /* it is written along with objects that take of it */

    /* ---- its form, where its objects are stored as another kind: see form.h ---- */

    /* Moves members to where the stored form has them, and back. Any may be missing. Left out: both forms
     * have them in the same places. */
    void (*store)(json_t *object);
    void (*show)(json_t *object);

    /* ---- its deletion ---- */

    /* Why an object can never be deleted; NULL: it can. */
    const char *(*immortal)(const json_t *object);
    /* How long its end may take; asked is -1 where nobody said. Left out: no time. */
    int64_t (*grace_s)(const json_t *object, int64_t asked);
    /* Whether more than finalizers holds it, and what puts that into a new object. */
    bool (*held)(const json_t *object);
    void (*hold)(json_t *object);
    const char *finalizer; /* that a deletion adds, so that a controller can clean up first */
    /* It was marked: what changes beside its metadata. */
    void (*marked)(json_t *object);
    bool leaves_dependents; /* where a deletion does not say what becomes of them: they stay */
    bool uncollected; /* the garbage collector passes over it, and would never take its finalizers away */

    /* ---- its place in the chain ---- */

    void (*terms)(struct kind_terms *out, const json_t *object);
    /* A field selector that a term answers, which every object with such a value has. */
    struct {
        const char *field, *term;
    } indexed;
    /* Terms that no two objects may have, NULL-terminated, and how one lets go of what another has. */
    const char *const *exclusive;
    void (*release)(json_t *object, const struct tx_index_term *term);
    /* What it takes of a node, or, of a node, what it has. False, with an empty claim: nothing. */
    bool (*claim)(const json_t *object, struct tx_claim *out);
    /* Adds what it takes of other objects, each thing once; texts are borrowed from it. */
    void (*takes)(struct kind_takes *out, const json_t *object);
    /* How much of something it has for others to take; negative: that is not counted. */
    int64_t (*offers)(const json_t *object, const char *name);
    /* What no other object of its kind may have, as the members of a new object. Takes NULL. */
    json_t *(*has_alone)(const json_t *object);
    const struct kind_renewal *renewal;

    /* ---- after a partition ---- */

    /* Whether a controller did this because of what it could not see, so that it must not come back. */
    bool (*one_sided)(const struct kind_change *change);
    /* The part of an object that says who may write the data behind it, as a new value; NULL: it has none. A
     * change of it is replayed as a compare-and-swap of that part alone. */
    json_t *(*fencing_state)(const json_t *object);
    /* Takes away what the server gave to an object, before it is merged with another of its name. */
    void (*forget_given)(json_t *object);
    bool stay_apart; /* two of one name never become one: later changes of one are not for the other */
};

/* The template of pods in an object; NULL: its kind makes none, or this object has none. */
const json_t *kind_pod_template(const struct schema_kind *kind, const json_t *object);

/* KIND_RULES(core_pod) = {…}; defines the rules that a kind file calls "core_pod". */
#define KIND_RULES(id)                              \
    extern const struct kind_rules kind_rules_##id; \
    const struct kind_rules kind_rules_##id

extern const struct kind_rules *const kind__rules[]; /* made from api/ */
extern const struct kind_rules kind_rules_custom;    /* see custom.h */

static inline const struct kind_rules *kind_rules(const struct schema_kind *kind)
{
    return kind->custom ? &kind_rules_custom : kind__rules[kind->rules];
}

#endif
