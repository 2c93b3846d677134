/*
 * The Common Expression Language (CEL) as Kubernetes 1.37 offers it, over jansson values.
 * docs/reference/cel.md lists what is supported; admission.h has the variables of webhooks and policies.
 *
 * One thread creates types and programs in a unit, and they live as long as the unit. Then any number of
 * threads may evaluate them, each in its own run. Compiling and evaluating any expression take bounded time,
 * memory and stack. Pure, except that a named time zone is read from the host's zoneinfo.
 */
#ifndef KATENA_CEL_CEL_H
#define KATENA_CEL_CEL_H

#include "base/err.h"
#include "cel/type.h"
#include "object/apply/field_set.h"

#include <setjmp.h>

/* Kubernetes' limits, in cel-go's units of cost. */
#define CEL_COST_MAX 1000000 /* one evaluation */
#define CEL_BUDGET 10000000  /* all rules of an object, or all validations of a policy */
#define CEL_BUDGET_SPENT \
    "validation failed due to running out of cost budget, no further validation rules will be run"

/* Costs and sizes stay at UINT64_MAX, which stands for any. */
uint64_t cel_cost_sum(uint64_t a, uint64_t b);
uint64_t cel_cost_product(uint64_t a, uint64_t b);

struct cel_unit *cel_unit_new(void);
void cel_unit_free(struct cel_unit *unit);                /* takes NULL */
void *cel_unit_alloc(struct cel_unit *unit, size_t size); /* zeroed; goes with the unit */
const char *cel_unit_strdup(struct cel_unit *unit, const char *text);

/* ---- compiling ---- */

struct cel_variable {
    const char *name;            /* may have dots */
    const struct cel_type *type; /* NULL: it is not declared, and only keeps its place */
};

struct cel_env {
    const struct cel_variable *variables;
    size_t count;                 /* 32 at most */
    const struct cel_type *sizes; /* the type whose bounds the estimate takes for variables; may be NULL */
    bool has_patch_types;         /* Object{...} and JSONPatch{...} */
};

struct cel_program {
    const struct cel_type *type; /* of the result */
    uint64_t estimate;           /* of the highest cost */
    uint32_t uses;               /* a bit for each variable that it names */
    const struct cel__step *_root;
    size_t _locals;
};

/* NULL with ERR_INVALID and a message that begins with "compilation failed: ", or, where a constant part has
 * no value, with "program instantiation failed: ". */
const struct cel_program *cel_compile(struct cel_unit *unit, const struct cel_env *env, const char *source,
                                      size_t len, struct err *err);

/* ---- evaluating ---- */

struct cel_lazy;

/* Values never change. They borrow from their run, from the program and from the JSON that went in. */
struct cel_value {
    uint8_t kind;         /* enum cel_kind; a JSON object is a CEL_MAP whatever its type */
    bool in_json;         /* a list or map that is `json`, not `items` */
    int16_t zone_minutes; /* the offset that a timestamp was written with */
    union {
        uint32_t len;   /* bytes of text, items of a list, entries of a map */
        uint32_t nanos; /* of a timestamp */
    };
    union {
        bool truth;
        int64_t
            integer; /* also a duration's nanoseconds, a timestamp's seconds, the kind that a type names */
        uint64_t natural;
        double real;
        const char *text; /* strings and bytes: without a NUL at the end. Errors: with one */
        const json_t *json;
        struct cel__items *items;
        const struct cel_value *inner; /* of an optional; NULL: none */
        struct cel_lazy *lazy;         /* CEL_OBJECT */
        const void *opaque;            /* the libraries' kinds */
    };
    const struct cel_type *type; /* how the JSON of a list or map is read; NULL: as it stands */
};

/* The memory and the accounts of some evaluations. It begins as zeros. */
struct cel_run {
    uint64_t cost;  /* of all evaluations so far */
    bool cancelled; /* the last one was ended at a limit */

    struct field_arena _arena;
    size_t _allocated;
    uint64_t _steps, _call_cost;
    unsigned _depth;
    jmp_buf *_cancel;
    const char *_why;
    struct buf _text;
    struct pattern *_pattern;
};

/* Frees all values of the run. It can be used again, and its accounts go on. */
void cel_run_clear(struct cel_run *run);
#define cel_run_auto __attribute__((cleanup(cel_run_clear)))

/* An object whose fields are worked out when they are read. `get` may evaluate other programs in the run. */
struct cel_lazy {
    struct cel_value (*get)(struct cel_lazy *self, struct cel_run *run, const struct cel_field *field);
};

/* JSON as a value of a type, which may be NULL; an error where it is none. No JSON is null. */
struct cel_value cel_from_json(struct cel_run *run, const json_t *json, const struct cel_type *type);
struct cel_value cel_error(struct cel_run *run, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* values are those of the variables that it was compiled with. A failure is a value of kind CEL_ERROR. */
struct cel_value cel_evaluate(struct cel_run *run, const struct cel_program *program,
                              const struct cel_value *values);

static inline bool cel_is_true(struct cel_value value)
{
    return value.kind == CEL_BOOL && value.truth;
}

/* A string without the white space around it. The second takes a JSON string, and anything else for "". */
struct cel_value cel_trim(struct cel_value string);
struct cel_value cel_trim_json(const json_t *string);

/* As many whole characters of a string as fit into len bytes. */
struct cel_value cel_shorten(struct cel_value string, size_t len);

#define CEL_MESSAGE_MAX (5 * 1024)

/* The result of a messageExpression, which the caller frees; NULL unless it is one short line of text. */
char *cel_message(struct cel_value value);

#endif
