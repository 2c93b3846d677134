/*
 * Admission checks against a Helm command that is still running when a merge drops its revision
 * (docs/concepts/partitions.md). Such a command updates its release record without a resourceVersion, and
 * would overwrite the other side's revision of that number, which is the installed one. If it was waiting for
 * a hook, it mistakes the other side's Job of that name for its own, and would apply its objects over those
 * of that revision.
 */
#include "admission/admission.h"

#include "base/mem.h"
#include "chain/block.h"
#include "client/kube.h"
#include "helm/record.h"
#include "object/registry.h"

#include <strings.h>

#define NAME_BYTES_MAX 63                    /* of a release or a namespace; annotations may hold anything */
#define RUN_MAX_US (3600 * INT64_C(1000000)) /* for which a command is expected to outlive its revision */

/* Whether name is that of a record of the release whose records begin with the first len bytes of prefix. */
static bool is_record_of(const char *name, const char *prefix, size_t len)
{
    return !strncmp(name, prefix, len) && !strchr(name + len, '.');
}

/* ---- records ---- */

/* Whether a Conflict is about any record of the same release. */
static bool has_conflict(struct api_call *call, const char *name)
{
    json_auto_t *conflicts = NULL;
    size_t len = (size_t)(strrchr(name, '.') - name) + 1;
    if (call_find_all(call, registry_by_resource("katena.io", NULL, "conflicts"), &conflicts))
        return false;
    for (size_t i = 0; i < json_array_size(conflicts); i++)
        if (is_record_of(json_str_or_empty(json_array_get(conflicts, i), "object", "name"), name, len))
            return true;
    return false;
}

static bool has_status(const json_t *record, const char *status)
{
    return !strcmp(kube_label(record, "status") ?: "", status);
}

int admission_helm_record(struct api_call *call, json_t *record)
{
    const char *name = kube_name(record), *resource = call->kind->plural;
    if (strncmp(name, HELM_RECORD_PREFIX, strlen(HELM_RECORD_PREFIX)) != 0 || !has_conflict(call, name))
        return 0;
    /* An upgrade that fails writes the previous record again as it had read it. */
    if (has_status(call->admission.old, "superseded") && has_status(record, "deployed"))
        return call_conflict(
            call, name,
            "this revision was superseded by another Helm command, which prevailed when a "
            "network partition healed; see kubectl get conflicts, and run the command again");
    json_auto_t *before = helm_record_summary(resource, call->admission.old);
    json_auto_t *after = helm_record_summary(resource, record);
    if (!before || !after || json_equal(json_at(before, "deployed"), json_at(after, "deployed")))
        return 0;
    return call_conflict(call, name,
                         "this is the revision of another Helm command, which prevailed when a network "
                         "partition healed; see kubectl get conflicts, and run the command again");
}

/* ---- the objects of a release ---- */

struct release {
    const char *namespace;
    const char *resource; /* in which Helm keeps its records */
    const char *prefix;   /* of their names, up to the revision */
};

/* Over the objects whose names begin with that of key. */
static struct state_iter *iterate(struct api_call *call, struct resource_key key)
{
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, &key);
    return ledger_store_ops(call->server->ledger)
        ->iter_begin(call_snapshot(call), bytes.data, bytes.len, NULL, 0);
}

/* The name of a Conflict begins with the resource of its object. */
static bool user_has_just_lost(struct api_call *call, const struct release *release)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    struct state_iter *iter =
        iterate(call, (struct resource_key){"katena.io", "conflicts", release->namespace, release->resource});
    struct state_object state;
    bool lost = false;
    while (!lost && ops->iter_next(iter, &state)) {
        if (call->now_us - block_time_of_rv(state.rv) > RUN_MAX_US)
            continue;
        json_auto_t *conflict = object_parse(call->server, &state, NULL);
        lost = is_record_of(json_str_or_empty(conflict, "object", "name"), release->prefix,
                            strlen(release->prefix)) &&
               !strcmp(json_str_or_empty(conflict, "user"), call->request->user.name);
    }
    ops->iter_end(iter);
    return lost;
}

/* Helm writes objects only while the latest record is pending or "uninstalling", or to clean up after it has
 * failed. */
static bool may_be_running(struct api_call *call, const struct release *release)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    struct state_iter *iter =
        iterate(call, (struct resource_key){"", release->resource, release->namespace, release->prefix});
    struct state_object state;
    size_t len = strlen(release->prefix);
    long long latest = 0;
    bool running = false;
    while (ops->iter_next(iter, &state)) {
        long long revision = strtoll(state.key.name + len, NULL, 10);
        if (revision <= latest || !is_record_of(state.key.name, release->prefix, len))
            continue;
        json_auto_t *record = object_parse(call->server, &state, NULL);
        running = !has_status(record, "deployed") && !has_status(record, "uninstalled");
        latest = revision;
    }
    ops->iter_end(iter);
    return running;
}

int admission_helm_object(struct api_call *call, json_t *object)
{
    static const char *const drivers[] = {"secrets", "configmaps"};
    if (strcasecmp(call->manager, "helm") != 0 || call->dry_run)
        return 0;
    const json_t *written = object ?: call->admission.old;
    const char *name = kube_annotation(written, "meta.helm.sh/release-name");
    const char *namespace = kube_annotation(written, "meta.helm.sh/release-namespace");
    if (!name || !namespace || strlen(name) > NAME_BYTES_MAX || strlen(namespace) > NAME_BYTES_MAX)
        return 0;
    mem_auto char *prefix = mem_printf(HELM_RECORD_PREFIX "%s.v", name);
    for (size_t i = 0; i < sizeof(drivers) / sizeof(*drivers); i++) {
        const struct release release = {namespace, drivers[i], prefix};
        if (user_has_just_lost(call, &release) && !may_be_running(call, &release))
            return call_conflict(call, admission_name(written),
                                 "the revision of this Helm command was dropped when a network partition "
                                 "healed; see kubectl get conflicts, and run the command again");
    }
    return 0;
}
