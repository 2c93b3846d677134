/*
 * The content of an export: a JSON object whose members are the exported objects, without what belongs to the
 * exporting cluster. Pure.
 */
#ifndef KATENA_LINKS_BUNDLE_H
#define KATENA_LINKS_BUNDLE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

#define BUNDLE_OBJECTS_MAX 1000
#define BUNDLE_BYTES_MAX (4u << 20)
#define BUNDLE_EMPTY_MAX 600
#define BUNDLE_OWNER \
    "katena.io/subscription" /* annotation: NAMESPACE/NAME of the subscription that made an object */

struct bundle {
    json_t *objects; /* the caller's; empty at first */
    size_t bytes;
    size_t added; /* also those that it had already */
    char
        empty[BUNDLE_EMPTY_MAX]; /* the first source without objects that is not allowed to be so; "": none */
};

/* Whether an array of strings contains one. */
bool bundle_lists(const json_t *names, const char *name);

/* Adds what a rule of a LinkExport selects of an object of the rule's resource. After an error, the bundle
 * must not be used: subscribers would delete what it lacks. */
int bundle_add(struct bundle *bundle, const json_t *rule, const json_t *object, struct err *err);

/* For each rule, after all objects. added: how many it has added. */
void bundle_end_rule(struct bundle *bundle, const json_t *rule, size_t added);

/* The caller's array of the objects in the text of a bundle, if that is what a verified statement names, and
 * is no older than the block that was accepted before. Otherwise NULL with err. */
json_t *bundle_open(const json_t *content, const json_t *statement, struct err *err);

#endif
