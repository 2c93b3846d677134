/*
 * See rejection.h. The objects are put in order of age, and a binary search finds the longest beginning of
 * that list that haproxy accepts. The next object is rejected, and the search goes on behind it.
 */
#include "ingress/rejection.h"

#include "base/mem.h"
#include "ingress/plan_internal.h"
#include "ingress/subject.h"

#include <stdio.h>

/* Of one namespace. Each takes several checks, for which the changes of all other namespaces wait. */
#define REJECTIONS_MAX 4

struct search {
    struct ingress_world *world;
    const struct ingress_rejections *rejections;
    json_t *candidates; /* [subject] */
    json_t *found;      /* like the objects of the rejections */
    json_t *counts;     /* namespace: how many of its objects were found */
};

/* With every port that the plan needs, since a check opens none. */
static struct haproxy_setup whole_setup(const struct ingress_plan *plan)
{
    struct haproxy_setup setup = {.plan = plan, .ports = {.http = true, .https = true}, .as_nobody = true};
    buf_auto struct buf list = BUF_INIT;
    const char *name;
    const json_t *socket;
    json_object_foreach(plan->sockets, name, socket) buf_printf(&list, "%s%s", list.len ? "," : "", name);
    snprintf(setup.ports.gateways, sizeof(setup.ports.gateways), "%s", buf_str(&list));
    return setup;
}

/* Those that were rejected before come last, so that one check can pass all others. Returns how many others
 * there are. */
static size_t list_candidates(struct search *s)
{
    static const enum ingress_kind kinds[] = {
        INGRESS_INGRESSES,      INGRESS_ROUTES,      INGRESS_OLD_ROUTES,     INGRESS_TCP_ROUTES,
        INGRESS_OLD_TCP_ROUTES, INGRESS_TLS_STORES,  INGRESS_OLD_TLS_STORES, INGRESS_GATEWAYS,
        INGRESS_HTTP_ROUTES,    INGRESS_GRPC_ROUTES, INGRESS_TLS_ROUTES};
    json_auto_t *last = json_array();
    for (size_t k = 0, count; k < sizeof(kinds) / sizeof(*kinds); k++) {
        mem_auto const char **keys = planning_keys_by_age(s->world->objects[kinds[k]], &count);
        for (size_t i = 0; i < count; i++) {
            mem_auto char *subject = ingress_subject(kinds[k], keys[i]);
            json_array_append_new(json_object_get(s->rejections->objects, subject) ? last : s->candidates,
                                  json_string(subject));
        }
    }
    json_array_extend(s->candidates, last);
    return json_array_size(s->candidates) - json_array_size(last);
}

static const char *candidate(const struct search *s, size_t index)
{
    return json_or_empty_(json_array_get(s->candidates, index));
}

static const char *namespace_of(const struct search *s, size_t index)
{
    enum ingress_kind kind;
    return kube_namespace(ingress_subject_find(s->world, candidate(s, index), &kind));
}

/* Checks the plan that serves only the first `count` candidates, without those that were found. */
static int check_first(const struct search *s, size_t count, struct err *err)
{
    struct ingress_plan plan;
    json_auto_t *blocked = json_copy(s->found);
    for (size_t i = count; i < json_array_size(s->candidates); i++)
        json_set_str(blocked, candidate(s, i), "");
    s->world->rejected = blocked;
    ingress_plan_make(&plan, s->world);
    s->world->rejected = NULL;
    const struct haproxy_setup setup = whole_setup(&plan);
    const int rc = s->rejections->check(s->rejections->arg, &setup, err);
    ingress_plan_free(&plan);
    return rc;
}

static void reject(const struct search *s, size_t index, const char *message)
{
    const char *namespace = namespace_of(s, index);
    const int64_t count = json_int_or(0, s->counts, namespace) + 1;
    buf_auto struct buf why = BUF_INIT;
    buf_puts(&why, "haproxy rejects its configuration: ");
    for (; *message; message++)
        buf_putc(&why, *message >= ' ' && *message <= '~' ? *message : ' ');
    json_set_str(s->found, candidate(s, index), why.data);
    json_set_int(s->counts, namespace, count);
    for (size_t i = index + 1; count == REJECTIONS_MAX && i < json_array_size(s->candidates); i++)
        if (!strcmp(namespace_of(s, i), namespace))
            json_set_str(s->found, candidate(s, i),
                         "haproxy rejects too many other objects of its namespace");
}

/* The first *good candidates are accepted, and all together are rejected with `why`. Finds one that is to
 * blame. */
static int bisect(const struct search *s, size_t *good, struct err *why)
{
    size_t bad = json_array_size(s->candidates);
    while (*good + 1 < bad) {
        struct err err;
        const size_t middle = *good + ((bad - *good) / 2);
        const int rc = check_first(s, middle, &err);
        if (rc && rc != ERR_INVALID)
            return rc;
        *(rc ? &bad : good) = middle;
        *why = rc ? err : *why;
    }
    reject(s, (*good)++, why->message);
    return 0;
}

/* A configuration that is rejected even with all objects blocked is nobody's fault. */
static int search(struct search *s)
{
    struct err why, err;
    size_t good = list_candidates(s);
    const size_t all = json_array_size(s->candidates);
    int rc = check_first(s, all, &why);
    if (rc != ERR_INVALID)
        return rc;
    if (good == all || check_first(s, good, &err)) {
        good = 0;
        rc = check_first(s, 0, &err);
        if (rc)
            return rc == ERR_INVALID ? 0 : rc;
    }
    do
        rc = bisect(s, &good, &why) ?: check_first(s, all, &why);
    while (rc == ERR_INVALID && good < all);
    return rc;
}

/* After a failure, the earlier result stays, and the next plan searches again. */
static void update(struct ingress_rejections *rejections, struct ingress_world *world, const char *digest)
{
    json_auto_t *candidates = json_array(), *found = json_object(), *counts = json_object();
    if (search(&(struct search){world, rejections, candidates, found, counts}))
        return;
    json_decref(rejections->objects);
    rejections->objects = json_incref(found);
    snprintf(rejections->digest, sizeof(rejections->digest), "%s", digest);
}

void ingress_plan_make_accepted(struct ingress_plan *plan, struct ingress_world *world,
                                struct ingress_rejections *rejections)
{
    char digest[FINGERPRINT_MAX];
    ingress_plan_make(plan, world);
    if (!rejections->suspected && !json_object_size(rejections->objects))
        return;
    const struct haproxy_setup setup = whole_setup(plan);
    haproxy_config_digest(digest, &setup);
    if (strcmp(digest, rejections->digest) != 0)
        update(rejections, world, digest);
    if (!json_object_size(rejections->objects))
        return;
    json_auto_t *used = json_incref(plan->used); /* a change of those may end a rejection */
    ingress_plan_free(plan);
    world->rejected = rejections->objects;
    ingress_plan_make(plan, world);
    world->rejected = NULL;
    json_object_update(plan->used, used);
}
