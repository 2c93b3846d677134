/*
 * Fields with special merge rules. Metadata that the server maintains is not part of a change. A status is an
 * observation that will be repeated, so it never causes a conflict. Addresses and ports that two servers
 * allocated to two objects of one name differ without anybody's intention.
 */
#include "replay/replay_internal.h"

#include "codec/json.h"

#include <string.h>

struct rule {
    const char *pattern;
    bool twins; /* only where two objects were made under one name */
    enum replay_rule rule;
};

/* Of all kinds; those of one kind are in its kind file, and come first. The first that fits counts. */
static const struct rule rules[] = {
    {"kind", false, REPLAY_KEPT},
    {"apiVersion", false, REPLAY_KEPT},
    {"metadata.name", false, REPLAY_KEPT},
    {"metadata.generateName", false, REPLAY_KEPT},
    {"metadata.namespace", false, REPLAY_KEPT},
    {"metadata.uid", false, REPLAY_KEPT},
    {"metadata.selfLink", false, REPLAY_KEPT},
    {"metadata.resourceVersion", false, REPLAY_KEPT},
    {"metadata.generation", false, REPLAY_KEPT},
    {"metadata.creationTimestamp", false, REPLAY_KEPT},
    {"metadata.managedFields", false, REPLAY_KEPT},
    {"metadata.deletionTimestamp", false, REPLAY_QUIET},
    {"metadata.deletionGracePeriodSeconds", false, REPLAY_QUIET},
    /* What kubectl and the Deployment controller note for themselves. */
    {"metadata.annotations.kubectl.kubernetes.io/last-applied-configuration", false, REPLAY_QUIET},
    {"metadata.annotations.deployment.kubernetes.io/revision", false, REPLAY_QUIET},
    {"metadata.annotations.deployment.kubernetes.io/desired-replicas", false, REPLAY_QUIET},
    {"metadata.annotations.deployment.kubernetes.io/max-replicas", false, REPLAY_QUIET},
    {"status", false, REPLAY_WHOLE},
    /* A pod of which each side designed a half is what nobody wanted. */
    {"spec.template", true, REPLAY_FROZEN},
};

static bool fits(const struct replay_walk *walk, const char *pattern, bool twins)
{
    return (!twins || walk->created) && !strcmp(pattern, buf_str(&walk->pattern));
}

static bool immutable(const struct replay_walk *walk)
{
    const char *const *path = walk->kind ? walk->kind->immutable : NULL;
    for (; path && *path; path++)
        if (!strcmp(*path, buf_str(&walk->pattern)))
            return true;
    return false;
}

enum replay_rule replay_rule_of(const struct replay_walk *walk)
{
    static const enum replay_rule of_kinds[] = {[SCHEMA_MERGE_QUIET] = REPLAY_QUIET,
                                                [SCHEMA_MERGE_KEPT] = REPLAY_KEPT,
                                                [SCHEMA_MERGE_FROZEN] = REPLAY_FROZEN};
    const struct schema_kind *kind = walk->kind;
    for (size_t i = 0; kind && i < kind->merge_rule_count; i++)
        if (fits(walk, kind->merge_rules[i].path, kind->merge_rules[i].twins))
            return of_kinds[kind->merge_rules[i].merge];
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++)
        if (fits(walk, rules[i].pattern, rules[i].twins))
            return rules[i].rule;
    return walk->created && immutable(walk) ? REPLAY_FROZEN : REPLAY_FREE;
}
