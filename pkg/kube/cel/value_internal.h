/*
 * Values, and the run (the state of an evaluation) that holds them.
 *
 * When a run reaches a limit, any function that takes it may exit by longjmp. So code that has a run must
 * hold nothing that needs to be freed: memory comes from cel__alloc, and text is assembled in cel__text.
 */
#ifndef KATENA_CEL_VALUE_INTERNAL_H
#define KATENA_CEL_VALUE_INTERNAL_H

#include "cel/cel.h"

#include <stdarg.h>

#define CEL__COUNT(array) (sizeof(array) / sizeof(*(array)))
#define CEL__STEPS_MAX (5ULL * CEL_BUDGET)
#define CEL__NANOS 1000000000LL
#define CEL__YEAR_ONE_S (-62135596800)

/* ---- run.c ---- */

_Noreturn void cel__cancel(struct cel_run *run, const char *why);
void *cel__alloc(struct cel_run *run, size_t size);                 /* zeroed */
void *cel__dup(struct cel_run *run, const void *data, size_t size); /* with a NUL behind it */
void cel__count_memory(struct cel_run *run, size_t size);

/* Cost is Kubernetes' measure, and takes some work for free. Steps count the work that is done. */
void cel__charge(struct cel_run *run, uint64_t cost);
void cel__spend(struct cel_run *run, uint64_t steps);

/* Around each level of a recursion that an expression can drive. */
void cel__enter(struct cel_run *run);
void cel__leave(struct cel_run *run);

/* The run's one buffer, emptied; appends to it within the limit of memory; its content as a string. */
struct buf *cel__text(struct cel_run *run);
void cel__put(struct cel_run *run, const char *text, size_t len);
struct cel_value cel__text_value(struct cel_run *run);

const char *cel__vprintf(struct cel_run *run, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));
const char *cel__printf(struct cel_run *run, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* A string as Go's %q has it; uses the buffer. */
const char *cel__quoted(struct cel_run *run, struct cel_value string);
/* A string for a parser of C strings: U+0001, which none takes, stands for U+0000. */
char *cel__c_string(struct cel_run *run, struct cel_value string);

/* ---- value.c ---- */

#define CEL__VALUE(kind_, ...) ((struct cel_value){.kind = (kind_), __VA_ARGS__})
#define cel__bool(value) CEL__VALUE(CEL_BOOL, .truth = (value))
#define cel__int(value) CEL__VALUE(CEL_INT, .integer = (value))
#define cel__uint(value) CEL__VALUE(CEL_UINT, .natural = (value))
#define cel__double(value) CEL__VALUE(CEL_DOUBLE, .real = (value))
#define cel__string(text_, len_) CEL__VALUE(CEL_STRING, .len = (len_), .text = (text_))
#define cel__fault(text_) CEL__VALUE(CEL_ERROR, .text = (text_))
#define CEL__NONE CEL__VALUE(CEL_OPTIONAL, .inner = NULL)
#define CEL__NO_OVERLOAD cel__fault("no such overload")

struct cel_value cel__str(const char *text); /* borrows it */
struct cel_value cel__some(struct cel_run *run, struct cel_value value);
bool cel__is(struct cel_value string, const char *text);
const char *cel__kind_name(enum cel_kind kind);

static inline bool cel__is_text(enum cel_kind kind)
{
    return kind == CEL_STRING || kind == CEL_BYTES;
}

static inline bool cel__is_number(enum cel_kind kind)
{
    return kind >= CEL_INT && kind <= CEL_DOUBLE;
}

static inline bool cel__has_order(enum cel_kind kind)
{
    return kind >= CEL_BOOL && kind <= CEL_TIMESTAMP;
}

/* Characters, bytes, items or entries; 1 for what has no size. */
uint64_t cel__size(struct cel_run *run, struct cel_value value);

/* Several lists may share items, each seeing a beginning of them: the longest grows in place. In a map, keys
 * and values take turns. */
struct cel__items {
    uint32_t used, room;
    struct cel_value at[];
};

/* An empty list or map with room for so many items or entries. */
struct cel_value cel__container(struct cel_run *run, enum cel_kind kind, size_t room);
/* These two take what is not in JSON, and a key that the map does not have. */
void cel__append(struct cel_run *run, struct cel_value *list, struct cel_value item);
void cel__insert(struct cel_run *run, struct cel_value *map, struct cel_value key, struct cel_value value);

struct cel_value cel__item(struct cel_run *run, struct cel_value list, size_t index);
/* Where a map that is not in JSON has the value of a key; NULL: nowhere. */
struct cel_value *cel__entry(struct cel_run *run, struct cel_value map, struct cel_value key);
/* Of any map or object. What is found may be an error: a schema allows no keys but strings. */
bool cel__find(struct cel_run *run, struct cel_value *out, struct cel_value map, struct cel_value key);

/* How a member of a JSON object of that type is read. Both may be NULL. */
const struct cel_type *cel__member_type(const struct cel_type *type, struct cel_value name);

/* Walks a list or map: for (struct cel__cursor at = {.of = map}; cel__next(run, &at);) */
struct cel__cursor {
    struct cel_value of, key, value; /* the keys of a list are its indices */
    size_t count;
    void *member;
};
bool cel__next(struct cel_run *run, struct cel__cursor *at);

/* ---- compare.c ---- */

#define CEL__SIGN(a, b) (((a) > (b)) - ((a) < (b)))

bool cel__equal(struct cel_run *run, struct cel_value a, struct cel_value b);
/* -1, 0, 1 or an error. */
struct cel_value cel__compare(struct cel_run *run, struct cel_value a, struct cel_value b);
/* The index of an equal item, looking first at `from`; -1: there is none. */
int64_t cel__index_of(struct cel_run *run, struct cel_value list, struct cel_value item, size_t from);

/* ---- to_json.c ---- */

/* After an evaluation. A new reference, or NULL with ERR_INVALID. */
json_t *cel__to_json(struct cel_run *run, struct cel_value value, struct err *err);

/* ---- compile.c ---- */

/* ERR_INVALID with as much of a text as fits, in whole characters. */
int cel__refusal(struct err *err, const char *text);

/* ---- type.c ---- */

/* The name in JSON of the field that an expression calls so: "a__dash__b" is "a-b". */
struct cel_value cel__unescape(struct cel_run *run, struct cel_value name);

/* ---- the libraries, of their kinds ---- */

struct cel_value cel__to_string(struct cel_run *run, struct cel_value value);
const char *cel__shown(struct cel_run *run, struct cel_value value);                /* for messages */
struct cel_value cel__timestamp(int64_t seconds, uint32_t nanos, int zone_minutes); /* or an error */
struct cel_value cel__time_string(struct cel_run *run, struct cel_value time);
bool cel__parse_timestamp(struct cel_value *out, const char *text);
bool cel__parse_duration(struct cel_value *out, const char *text);
/* A string in one of OpenAPI's formats, as bytes, a duration or a timestamp. */
struct cel_value cel__from_format(struct cel_run *run, struct cel_value string, enum cel_kind kind);

int cel__quantity_compare(struct cel_value a, struct cel_value b);
struct cel_value cel__semver(struct cel_run *run, struct cel_value string, bool lax); /* or an error */
int cel__semver_compare(struct cel_run *run, struct cel_value a, struct cel_value b);
bool cel__address_equal(struct cel_value a, struct cel_value b);
bool cel__url_equal(struct cel_value a, struct cel_value b);
/* Why a string is neither an absolute URL nor an absolute path; NULL: it is one. */
const char *cel__url_fault(struct cel_run *run, struct cel_value string);

struct cel_request;
/* `authorizer` (CEL_AUTHORIZER) or `authorizer.requestResource` (CEL_RESOURCE_CHECK). */
struct cel_value cel__authorizer(struct cel_run *run, const struct cel_request *request, enum cel_kind kind);

#endif
