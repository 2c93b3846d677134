/*
 * The passes that compile and evaluate an expression:
 *
 *   lex.c, parse.c, macro.c   text to a tree of nodes; macros become loops
 *   check.c, unify.c          each node gets its type, each call its overloads, each name its slot
 *   literals.c                static checks of literals
 *   estimate*.c               the worst-case cost
 *   plan.c                    nodes to steps, with constant folding
 *   eval.c                    steps to a value
 *
 * Nodes live in a scratch run, which has the limits for compiling; steps and constants live in the unit.
 */
#ifndef KATENA_CEL_COMPILE_INTERNAL_H
#define KATENA_CEL_COMPILE_INTERNAL_H

#include "cel/function_internal.h"

#define CEL__HEIGHT_MAX 250
#define CEL__FAULTS_MAX 16

enum cel__op {
    OP_CONSTANT,
    OP_VARIABLE, /* of the environment; any name until it is checked */
    OP_LOCAL,
    OP_SELECT, /* a.b, a.?b */
    OP_HAS,
    OP_CALL,
    OP_AND, /* of any number of terms */
    OP_OR,
    OP_LIST,
    OP_MAP,  /* keys and values take turns. With a name: an object of that type, which is a map at run time */
    OP_LOOP, /* its arguments are an enum cel__loop_part */
    OP_LET,  /* a value, and the expression in which it has a name */
    /* Calls until they are planned. */
    OP_CHOICE,
    OP_NOT_FALSE,
    OP_INDEX,
    OP_INDEX_OPTIONAL,
    OP_OR_OPTIONAL,
    OP_OR_VALUE,
};

/* An accumulator begins as START, and becomes NEXT for each item of RANGE as long as WHILE holds. */
enum cel__loop_part { LOOP_RANGE, LOOP_START, LOOP_WHILE, LOOP_NEXT, LOOP_RESULT };

struct cel__node {
    enum cel__op op;
    bool optional;   /* a.?b */
    bool if_present; /* an item or a map's value with a question mark */
    unsigned height;
    size_t at;                 /* in the source */
    const char *name;          /* of a variable, field, function or accumulator */
    const char *loop_names[2]; /* the second may be NULL; their slots follow the accumulator's */
    struct cel_value value;
    struct cel__node **args;
    size_t count;

    const struct cel_type *type;
    const struct cel__overload **overloads; /* NULL ends them */
    size_t slot;
};

struct cel__step {
    uint8_t op;
    uint8_t cost; /* beside that of selections and calls */
    bool optional, if_present, two_names;
    bool free_of_charge;
    uint32_t count;
    union {
        struct cel_value value; /* a constant, or the name of a field */
        size_t slot;
        struct {
            const struct cel__overload *const *overloads;
            const struct pattern *pattern;
        };
    };
    const struct cel__step *args[];
};

struct cel_unit {
    bool for_devices; /* then there is cel.bind, and map.name has the bounds of the items */
    struct cel_run kept, scratch;
    struct cel__kept_pattern {
        struct cel__kept_pattern *next;
        struct pattern *pattern;
    } * patterns;
    struct cel__patch_type *patch_types;
};

struct cel__compiler {
    struct cel_unit *unit;
    struct cel_run *run; /* the unit's scratch */
    const struct cel_env *env;
    const char *source; /* valid UTF-8, with a NUL behind it */
    size_t len;
    struct cel_program program;
    struct cel__fault {
        size_t at;
        const char *text;
    } faults[CEL__FAULTS_MAX];
    size_t fault_count;
    struct cel__binding *trail; /* what unification has done, the latest first */
};

/* Notes a fault at a byte of the source; the second ends the compilation, too. */
void cel__report(struct cel__compiler *c, size_t at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#define cel__refuse(c, ...) (cel__report((c), __VA_ARGS__), cel__cancel((c)->run, NULL))

struct cel__token {
    enum { TOKEN_END, TOKEN_SYMBOL, TOKEN_NAME, TOKEN_LITERAL } kind;
    size_t at, len;
    struct cel_value value; /* of a literal; an int has no sign yet, and may be too large */
};
struct cel__token cel__lex(struct cel__compiler *c, size_t from);

struct cel__node *cel__parse(struct cel__compiler *c);
struct cel__node *cel__node(struct cel__compiler *c, enum cel__op op, size_t at, const char *name);
struct cel__node *cel__adopt(struct cel__compiler *c, struct cel__node *parent,
                             struct cel__node *arg); /* returns parent */
/* "a.b.c" for names and selections; NULL for anything else. */
const char *cel__dotted_name(struct cel__compiler *c, const struct cel__node *node);
/* What a call stands for if it is a macro, else the call. */
struct cel__node *cel__expand(struct cel__compiler *c, struct cel__node *call);

#define CEL__OBJECT "Object"
#define CEL__JSON_PATCH "JSONPatch"
bool cel__is_patch_type(const char *name);
/* The unit has one type for each name. */
const struct cel_type *cel__patch_type(struct cel__compiler *c, const char *name);

void cel__check(struct cel__compiler *c, struct cel__node *root);
void cel__report_mismatch(struct cel__compiler *c, const struct cel__node *node,
                          const struct cel_type *expected, const struct cel_type *found);
void cel__check_literals(struct cel__compiler *c, const struct cel__node *root);
void cel__check_format(struct cel__compiler *c, const struct cel__node *call);

const struct cel_type *cel__type(struct cel_run *run, enum cel_kind kind, const struct cel_type *key,
                                 const struct cel_type *item);
/* Whether the types agree pair by pair. Only then parameters among them are bound. */
bool cel__unify(struct cel__compiler *c, const struct cel_type *const *a, const struct cel_type *const *b,
                size_t count);
const struct cel_type *cel__wider(struct cel_run *run, const struct cel_type *a, const struct cel_type *b);
bool cel__same_type(struct cel_run *run, const struct cel_type *a, const struct cel_type *b);
/* A copy in the run with what parameters are bound to in their places; if final, dyn for the others. */
const struct cel_type *cel__resolve(struct cel_run *run, const struct cel_type *type, bool final);

uint64_t cel__estimate(struct cel__compiler *c, const struct cel__node *root);
const struct cel__step *cel__plan(struct cel__compiler *c, const struct cel__node *root);
/* For a step that names no variable. */
struct cel_value cel__eval_constant(struct cel_run *run, const struct cel__step *step);

#endif
