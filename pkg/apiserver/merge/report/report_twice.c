/*
 * Split brain detection: finds what ran on both sides of a partition, from the transactions of the two
 * branches. A side's pod is a duplicate if the other side started one for the same work, or if this side
 * deleted one that was unreachable and therefore kept running.
 */
#include "merge/report/report_internal.h"

#include "base/mem.h"
#include "client/kube.h"

#define FACTS_MAX 10000 /* of each kind, on one side */
#define HOLDERS_MAX 16
#define HOLDER_LEN 253
#define COMPLETION_INDEX "batch.kubernetes.io/job-completion-index"

/* ---- one side ---- */

static bool is_of(const struct resource_key *key, const char *group, const char *resource)
{
    return !strcmp(key->group, group) && !strcmp(key->resource, resource);
}

bool side_facts_want(const struct resource_key *key)
{
    return is_of(key, "", "pods") || is_of(key, "batch", "jobs") ||
           is_of(key, kube_leases.group, kube_leases.resource);
}

/* NULL: there are too many. */
static json_t *fact(json_t *facts, const char *kind, const char *name)
{
    json_t *all = json_object_ensure(facts, kind);
    return json_at(all, name) || json_object_size(all) < FACTS_MAX ? json_object_ensure(all, name) : NULL;
}

/* What a pod stands for, as the identity of an item of ranTwice; NULL: nothing that is replaced. */
static json_t *work_of(const json_t *pod)
{
    const json_t *owner = kube_controller(pod);
    const char *kind = json_str_or_empty(owner, "kind"), *name = json_str_or_empty(owner, "name");
    const char *what = !strcmp(kind, "Job")                     ? "Job"
                       : !strcmp(kind, "StatefulSet")           ? "StatefulSetPod"
                       : !strcmp(kind, "ReplicaSet")            ? "Replicas"
                       : !strcmp(kind, "ReplicationController") ? "Replicas"
                                                                : NULL;
    if (!what)
        return NULL;
    return json_pack("{ss ss ss}", "what", what, "namespace", kube_namespace(pod), "name",
                     !strcmp(kind, "StatefulSet") ? kube_name(pod) : name);
}

static void note_pod(json_t *facts, const struct orphan_part *part, const json_t *pod)
{
    const char *phase = json_str_or_empty(pod, "status", "phase");
    json_auto_t *work = work_of(pod);
    json_t *known = work ? fact(facts, "pods", kube_uid(pod)) : NULL;
    if (!known)
        return;
    json_object_set(known, "work", work);
    json_set_str(known, "name", kube_name(pod));
    json_set_str(known, "node", json_str_or_empty(pod, "spec", "nodeName"));
    json_set_int(known, "index", strtoll(kube_annotation(pod, COMPLETION_INDEX) ?: "-1", NULL, 10));
    if (part->verb == REPLAY_CREATE)
        json_object_set_new(known, "created", json_true());
    if (!strcmp(phase, "Running") || !strcmp(phase, "Succeeded") ||
        (!strcmp(phase, "Failed") && json_at(pod, "status", "containerStatuses")))
        json_object_set_new(known, "ran", json_true());
    if (part->verb == REPLAY_DELETE && !strcmp(phase, "Running"))
        json_object_set_new(known, "deleted", json_true());
}

static void note_job(json_t *facts, const json_t *job)
{
    char key[KUBE_KEY_MAX];
    const json_t *owner = kube_controller(job);
    kube_key(key, job);
    json_t *known = !strcmp(json_str_or_empty(owner, "kind"), "CronJob") ? fact(facts, "jobs", key) : NULL;
    if (!known)
        return;
    json_object_set_new(known, "work",
                        json_pack("{ss ss ss}", "what", "CronJob", "namespace", kube_namespace(job), "name",
                                  json_str_or_empty(owner, "name")));
    json_set_str(known, "name", kube_name(job));
}

/* Who takes a Lease counts as its holder for its duration; who had it before, until its last renewal. */
static void note_lease(json_t *facts, const struct orphan_part *part, int64_t time_us)
{
    char key[KUBE_KEY_MAX];
    const char *holder = json_str_or_empty(part->orphan, "spec", "holderIdentity");
    kube_key(key, part->orphan);
    json_t *holders = *holder && strlen(holder) <= HOLDER_LEN ? fact(facts, "leases", key) : NULL;
    if (!holders || (!json_at(holders, holder) && json_object_size(holders) == HOLDERS_MAX))
        return;
    json_t *term = json_object_ensure(holders, holder);
    bool takes = strcmp(holder, json_str_or_empty(part->base, "spec", "holderIdentity")) != 0 &&
                 (part->base || part->verb == REPLAY_CREATE);
    if (!json_at(term, "from"))
        json_set_int(term, "from", takes ? time_us : 0);
    if (json_int_or(0, term, "from"))
        time_us += json_int_or(0, part->orphan, "spec", "leaseDurationSeconds") * 1000000;
    json_set_int(term, "until", time_us);
}

void side_facts_note(json_t *facts, const struct orphan_part *part, int64_t time_us)
{
    const struct resource_key *key = &part->output->key;
    if (is_of(key, "", "pods"))
        note_pod(facts, part, part->orphan ?: part->base);
    else if (is_of(key, "batch", "jobs") && part->verb == REPLAY_CREATE)
        note_job(facts, part->orphan);
    else if (is_of(key, kube_leases.group, kube_leases.resource) && part->orphan)
        note_lease(facts, part, time_us);
}

/* ---- both ---- */

/* Takes the text. found has the items by their identities. */
static void add_instance(json_t *found, const json_t *work, json_t *text)
{
    buf_auto struct buf identity = BUF_INIT;
    json_dump_buf(&identity, work);
    if (!json_at(found, buf_str(&identity)))
        json_object_set_new(found, buf_str(&identity), json_deep_copy(work));
    json_t *item = json_at(found, buf_str(&identity)), *instances = json_array_ensure(item, "instances");
    json_set_int(item, "count", json_int_or(0, item, "count") + 1);
    if (json_array_size(instances) < REPORT_INSTANCES_MAX)
        json_array_append(instances, text);
    json_decref(text);
}

static bool is_cron_twin(const json_t *const facts[2], const json_t *work)
{
    mem_auto char *key =
        mem_printf("%s/%s", json_str_or_empty(work, "namespace"), json_str_or_empty(work, "name"));
    return !strcmp(json_str_or_empty(work, "what"), "Job") && json_at(facts[0], "jobs", key) &&
           json_at(facts[1], "jobs", key);
}

/* Puts a side's pods into groups of those that do the same work: by uid, with who started or deleted any. */
static void group_pods(json_t *groups, const json_t *facts, int side, const json_t *other_nodes)
{
    const char *uid;
    json_t *pod;
    json_object_foreach(json_at(facts, "pods"), uid, pod)
    {
        bool started = json_at(pod, "created") && json_at(pod, "ran");
        bool deleted = json_at(pod, "deleted") && json_at(other_nodes, json_str_or_empty(pod, "node"));
        if (!started && !deleted)
            continue;
        buf_auto struct buf identity = BUF_INIT;
        json_dump_buf(&identity, json_at(pod, "work"));
        buf_printf(&identity, "%lld", (long long)json_int_or(0, pod, "index"));
        json_t *group = json_object_ensure(groups, buf_str(&identity));
        json_object_set(group, "work", json_at(pod, "work"));
        json_object_set(json_object_ensure(group, "pods"), uid, pod);
        const char *flag = started ? "started" : "deleted";
        json_set_int(group, flag, json_int_or(0, group, flag) | 1 << side);
    }
}

static void find_pods(json_t *found, const json_t *const facts[2], const json_t *const nodes[2])
{
    json_auto_t *groups = json_object();
    const char *identity, *uid;
    json_t *group, *pod;
    group_pods(groups, facts[0], 0, nodes[1]);
    group_pods(groups, facts[1], 1, nodes[0]);
    json_object_foreach(groups, identity, group)
    {
        const json_t *work = json_at(group, "work");
        int64_t started = json_int_or(0, group, "started");
        bool replaced = (started & json_int_or(0, group, "deleted")) != 0;
        if ((!replaced && started != 3) || is_cron_twin(facts, work))
            continue;
        json_object_foreach(json_at(group, "pods"), uid, pod)
        {
            add_instance(
                found, work,
                json_sprintf("%s on %s", json_str_or_empty(pod, "name"), json_str_or_empty(pod, "node")));
        }
    }
}

static void find_jobs(json_t *found, const json_t *const facts[2])
{
    const char *key;
    json_t *job;
    json_object_foreach(json_at(facts[0], "jobs"), key, job)
    {
        if (json_at(facts[1], "jobs", key))
            add_instance(found, json_at(job, "work"), json_string(json_str_or_empty(job, "name")));
    }
}

static bool overlaps_another(const char *holder, const json_t *term, const json_t *others)
{
    const char *name;
    json_t *other;
    json_object_foreach((json_t *)others, name, other)
    {
        if (strcmp(name, holder) != 0 && json_int_or(0, term, "from") < json_int_or(0, other, "until") &&
            json_int_or(0, other, "from") < json_int_or(0, term, "until"))
            return true;
    }
    return false;
}

static void find_holders(json_t *found, const json_t *leases, const json_t *other_leases)
{
    const char *key, *holder, *namespace, *name;
    json_t *holders, *term;
    json_object_foreach((json_t *)leases, key, holders)
    {
        mem_auto char *parts = mem_strdup(key);
        kube_key_split(parts, &namespace, &name);
        json_auto_t *work = json_pack("{ss ss ss}", "what", "Lease", "namespace", namespace, "name", name);
        json_object_foreach(holders, holder, term)
        {
            if (overlaps_another(holder, term, json_at(other_leases, key)))
                add_instance(found, work, json_string(holder));
        }
    }
}

json_t *report_ran_twice(const json_t *const facts[2], const json_t *const nodes[2])
{
    json_auto_t *found = json_object();
    json_t *list = json_array(), *item;
    const char *identity;
    find_holders(found, json_at(facts[0], "leases"), json_at(facts[1], "leases"));
    find_holders(found, json_at(facts[1], "leases"), json_at(facts[0], "leases"));
    find_jobs(found, facts);
    find_pods(found, facts, nodes);
    json_object_foreach(found, identity, item) json_array_append(list, item);
    return list;
}
