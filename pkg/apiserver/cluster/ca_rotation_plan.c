/* See ca_rotation_plan.h. */
#include "cluster/ca_rotation_plan.h"

#include "base/timefmt.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "context/encryption_keys.h"
#include "validator/registry.h"
#include "validator/rotation.h"

#include <string.h>
#include <sys/param.h>

static const char *name_of(const json_t *member)
{
    return json_str_or_empty(member, "name");
}

static bool contains(const json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (!strcmp(json_or_empty_(json_array_get(names, i)), name))
            return true;
    return false;
}

static bool is_acting(const json_t *member)
{
    return !strcmp(json_str_or_empty(member, "phase"), "Acting");
}

static bool stays(const struct ca_rotation_view *view, const json_t *member)
{
    return json_at(view->chain.current.value, "members", json_str_or_empty(member, "key")) != NULL;
}

bool ca_rotation_has_quorum(const struct ca_rotation_view *view)
{
    const json_t *member;
    size_t i, votes = 0;
    json_array_foreach(view->members, i, member)
    {
        votes += json_bool_at(member, "acting") && json_bool_at(member, "live");
    }
    return votes >= view->quorum;
}

const json_t *ca_rotation_member(const struct ca_rotation_view *view, const char *name)
{
    for (size_t i = 0; i < json_array_size(view->members); i++)
        if (!strcmp(name_of(json_array_get(view->members, i)), name))
            return json_array_get(view->members, i);
    return NULL;
}

bool ca_rotation_names(const struct ca_rotation_view *view, const char *name)
{
    return contains(json_at(view->chain.current.value, "nodes"), name);
}

/* ---- requests ---- */

int ca_rotation_check_request(const json_t *request, struct err *err)
{
    int compromised = 0, force = 0;
    json_int_t overlap_s = 0, since_us = 0;
    json_t *nodes = NULL;
    if (json_unpack((json_t *)request, "{s?b s?b s?I s?I s?o !}", "compromised", &compromised, "force",
                    &force, "overlapSeconds", &overlap_s, "sinceMicros", &since_us, "nodes", &nodes))
        return err_set(
            err, ERR_BAD_REQUEST,
            "the body must be an object with only compromised and force (booleans), nodes (a list), "
            "and overlapSeconds and sinceMicros (integers)");
    bool valid = !nodes || (json_is_array(nodes) && json_array_size(nodes) <= REGISTRY_MAX);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        size_t len = json_string_length(json_array_get(nodes, i));
        valid &= len > 0 && len < REGISTRY_NAME_MAX;
    }
    if (!valid)
        return err_set(err, ERR_BAD_REQUEST, "nodes must be a list of node names");
    if (overlap_s < 0 || overlap_s > CA_ROTATION_OVERLAP_MAX_S)
        return err_set(err, ERR_BAD_REQUEST, "overlapSeconds (--overlap) must be between 0 and 365 days");
    if (compromised && overlap_s)
        return err_set(err, ERR_BAD_REQUEST,
                       "compromised keys get no overlap: omit overlapSeconds (--overlap)");
    if (!compromised && (force || since_us || json_array_size(nodes)))
        return err_set(err, ERR_BAD_REQUEST, "sinceMicros, nodes and force require compromised");
    return 0;
}

static int64_t overlap_of(const json_t *request)
{
    return json_bool_at(request, "compromised")
               ? 0
               : json_int_or(CA_ROTATION_OVERLAP_S, request, "overlapSeconds");
}

/* After a rotation is complete, the same name may stand for another machine. */
static bool repeats(const struct ca_rotation_view *view, const json_t *request)
{
    const json_t *nodes = json_at(request, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *name = json_or_empty_(json_array_get(nodes, i));
        if (!ca_rotation_names(view, name))
            return false;
    }
    return cluster_keys_in_progress(&view->chain) &&
           json_bool_at(request, "compromised") == cluster_keys_is_compromise(&view->chain) &&
           overlap_of(request) == json_int_or(0, view->chain.current.value, "overlapSeconds");
}

static bool removal_in_progress(const struct ca_rotation_view *view)
{
    return cluster_keys_in_progress(&view->chain) && cluster_keys_is_compromise(&view->chain);
}

/* After a compromise, a node that is still joining may have been admitted with the stolen keys. */
static int choose_members(json_t *chosen, const struct ca_rotation_view *view, const json_t *request,
                          struct err *err)
{
    const json_t *member;
    size_t i;
    json_array_foreach(view->members, i, member)
    {
        if (is_acting(member) && !contains(json_at(request, "nodes"), name_of(member)) &&
            (!removal_in_progress(view) || stays(view, member)))
            json_set_str(chosen, json_str_or_empty(member, "key"), name_of(member));
        else if (!json_bool_at(request, "compromised"))
            return err_set(err, ERR_CONFLICT, "\"%s\" is joining or leaving: wait for that, or remove it",
                           name_of(member));
        else if (json_bool_at(member, "self"))
            return err_set(err, ERR_CONFLICT, "this node is \"%s\": run the command on a node that stays",
                           name_of(member));
    }
    return 0;
}

/* A request takes over the removals of the rotation that it supersedes. */
static json_t *nodes_to_remove(const struct ca_rotation_view *view, const json_t *request)
{
    json_t *nodes = json_array(), *name;
    size_t i;
    if (removal_in_progress(view))
        json_array_extend(nodes, json_at(view->chain.current.value, "nodes"));
    json_array_foreach(json_at(request, "nodes"), i, name)
    {
        if (!contains(nodes, json_or_empty_(name)))
            json_array_append(nodes, name);
    }
    return nodes;
}

/* The driver may be reachable, but unable to install the keys that this node already has. */
static bool takes_over(const struct ca_rotation_view *view)
{
    return view->generation == view->chain.current.generation && ca_rotation_has_quorum(view) &&
           !ca_rotation_is_driver(view);
}

static int check_limits(const struct ca_rotation_view *view, uint32_t generation, bool compromised,
                        struct err *err)
{
    /* Two keys for this rotation, and two for one that it may supersede. */
    if (generation > ROTATION_GENERATION_MAX || view->encryption_keys + 4 > ENCRYPTION_KEYS_MAX)
        return err_set(err, ERR_CONFLICT,
                       "this cluster's keys were replaced too often: move its workloads to a new cluster");
    if (!compromised && view->encryption_keys >= ENCRYPTION_KEYS_PLANNED_MAX)
        return err_set(err, ERR_CONFLICT,
                       "a cluster with %d or more encryption keys can replace them only with --compromised",
                       ENCRYPTION_KEYS_PLANNED_MAX);
    return 0;
}

int ca_rotation_declare(json_t **out, const struct ca_rotation_view *view, const json_t *request,
                        int64_t now_us, struct err *err)
{
    json_auto_t *members = json_object();
    bool compromised = json_bool_at(request, "compromised");
    uint32_t generation = MAX(view->generation, view->chain.current.generation) + 1;
    char now[TIMEFMT_MAX];
    *out = NULL;
    if (repeats(view, request)) {
        *out = takes_over(view) ? json_deep_copy(view->chain.current.value) : NULL;
        return 0;
    }
    if (!compromised && cluster_keys_in_progress(&view->chain))
        return err_set(err, ERR_CONFLICT, "another rotation is in progress: try again when that is complete");
    if (view->chain.keys.generation > view->generation)
        return err_set(err, ERR_CONFLICT, "this node lacks the newest keys: run the command on another node");
    int rc = check_limits(view, generation, compromised, err) ?: choose_members(members, view, request, err);
    if (rc)
        return rc;
    timefmt_micro(now, now_us);
    *out = json_pack("{ss so sO}", "startTime", now, "nodes", nodes_to_remove(view, request), "members",
                     members);
    json_set_int(*out, "generation", generation);
    json_set_int(*out, "compromisedGeneration", compromised ? generation : view->compromised_generation);
    json_set_int(*out, "overlapSeconds", overlap_of(request));
    json_t *since = json_at(compromised ? request : view->chain.current.value, "sinceMicros");
    if (since)
        json_object_set(*out, "sinceMicros", since);
    return 0;
}

/* ---- steps ---- */

/* One whose change has begun comes first, since it blocks the others. */
static const json_t *next_to_remove(const struct ca_rotation_view *view)
{
    const json_t *member, *next = NULL;
    size_t i;
    json_array_foreach(view->members, i, member)
    {
        if (!stays(view, member) && (!next || !is_acting(member)))
            next = member;
    }
    return next;
}

static struct ca_rotation_step step(enum ca_rotation_action action, const char *text)
{
    return (struct ca_rotation_step){action, text, NULL};
}

struct ca_rotation_step ca_rotation_next(const struct ca_rotation_view *view)
{
    const struct cluster_keys *chain = &view->chain;
    bool compromise = cluster_keys_is_compromise(chain),
         issued = chain->keys.generation >= chain->current.generation;
    if (cluster_keys_due(chain, view->generation))
        return step(CA_ROTATION_WAIT, "installing the new keys");
    if (!cluster_keys_in_progress(chain))
        return step(CA_ROTATION_NONE, "complete");
    if (!ca_rotation_has_quorum(view) || !chain->current.final || chain->keys.generation > view->generation ||
        (chain->enforced.value && !chain->enforced.final))
        return step(CA_ROTATION_WAIT, "waiting for a quorum to confirm");
    /* Before the last look at the members: from then on, nobody is admitted with the old keys. */
    if (compromise && issued && chain->enforced.generation < chain->current.generation)
        return step(CA_ROTATION_ENFORCE, "refusing the old keys");
    const json_t *unwanted = compromise ? next_to_remove(view) : NULL;
    if (unwanted)
        return (struct ca_rotation_step){nodes_is_leaving(unwanted) ? CA_ROTATION_WAIT : CA_ROTATION_REMOVE,
                                         "removing nodes", name_of(unwanted)};
    return issued ? step(CA_ROTATION_FINISH, "encrypting Secrets with the new key")
                  : step(CA_ROTATION_ISSUE, "creating the new keys");
}

/* The node that took the request is known to have the previous keys, which the next ones are made from. */
bool ca_rotation_is_driver(const struct ca_rotation_view *view)
{
    const char *coordinator = json_str_or_empty(view->chain.current.value, "coordinator");
    const json_t *member, *driver = NULL;
    size_t i;
    json_array_foreach(view->members, i, member)
    {
        if (stays(view, member) && json_bool_at(member, "live") &&
            (!driver || !strcmp(name_of(member), coordinator)))
            driver = member;
    }
    return json_bool_at(driver, "self");
}

json_t *ca_rotation_recipients(const struct ca_rotation_view *view)
{
    json_t *recipients = json_object(), *member;
    size_t i;
    json_array_foreach(view->members, i, member)
    {
        if (stays(view, member) || !cluster_keys_is_compromise(&view->chain))
            json_set_str(recipients, json_str_or_empty(member, "key"), name_of(member));
    }
    return recipients;
}
