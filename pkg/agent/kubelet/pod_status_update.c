/* Pod status updates: when the status is written, and how a refusal is handled. pod_status.c builds it. */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "kubelet/pod_status.h"
#include "kubelet/pod_sync_internal.h"

#include <sodium.h>
#include <string.h>

#define SECOND INT64_C(1000000)
#define ATTACH_US 300000
/* So long a new pod may stay as it was scheduled, while its sandbox is made. */
#define SILENCE_US (2 * SECOND)

static void hash_status(uint8_t out[32], const json_t *status)
{
    struct buf text buf_auto = BUF_INIT;
    json_dump_buf(&text, status);
    crypto_generichash(out, 32, (const unsigned char *)text.data, text.len, NULL, 0);
}

/* When a pod that just came up may be told of: kubectl run attaches to a container with stdinOnce as soon as
 * it runs, and would miss what a short command has written by then. One that has ended meanwhile is told of
 * as ended, so that its log is read instead. 0: now. */
static int64_t telling_us(const struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    int64_t now = clock_wall_us();
    if (strcmp(json_str_or_empty(turn->object, "status", "phase"), "Running") == 0)
        return 0;
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        int64_t until = c->now.started_us + ATTACH_US;
        if (c->now.state == POD_STATE_RUNNING && until > now && until <= now + ATTACH_US &&
            json_bool_at(pod_container_spec(turn->object, c), "stdinOnce"))
            return until;
    }
    return 0;
}

/* The resource for whose lack the chain has refused a write; NULL: it failed for another reason. */
static const char *lacking(const struct err *err)
{
    static const char words[] = "has not enough ";
    const char *found = err->code == ERR_CONFLICT ? strstr(err->message, words) : NULL;
    return found ? found + strlen(words) : NULL;
}

/* A size that was granted in a history that has lost may be refused when it is written again. */
static void write_failed(struct turn *turn, const struct err *err)
{
    struct kubelet_pod *pod = turn->pod;
    if (lacking(err)) {
        if (!pod->resize.deferred) {
            pod->resize.tried--; /* room that was left meanwhile has not woken it */
            turn_wake(turn, clock_wall_us() + SECOND);
        }
        pod_resize_withdraw(pod, turn->object, lacking(err));
    } else if (err->code != ERR_NOT_FOUND && err->code != ERR_CONFLICT) {
        log_warn("kubelet", "status of %s/%s: %s", pod->namespace, pod->name, err->message);
        turn_wake(turn, clock_wall_us() + SECOND * (1 + (pod->write_failures++ % 30)));
    }
}

static json_t *status_now(const struct turn *turn, const struct pod_plan *plan)
{
    struct pod_status_context context = {.object = turn->object,
                                         .over = plan->over,
                                         .may_start = plan->may_start,
                                         .deleting = turn_deleting(turn),
                                         .now_us = clock_wall_us()};
    pod_lock(turn->pod);
    json_t *status = pod_status(turn->pod, &context);
    pod_unlock(turn->pod);
    return status;
}

/* A strategic merge would keep the earlier addresses. Only the conditions are merged: others have some, too.
 */
static json_t *replacing_lists(json_t *status)
{
    static const char *const lists[] = {"podIPs", "hostIPs"};
    json_t *copy = json_copy(status);
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
        json_t *list = json_copy(json_at(status, lists[i]));
        if (!list)
            continue;
        json_array_append_new(list, json_pack("{ss}", "$patch", "replace"));
        json_object_set_new(copy, lists[i], list);
    }
    return copy;
}

static int patch_status(const struct kubelet_pod *pod, json_t *status, json_t **answer, struct err *err)
{
    json_auto_t *patch =
        json_pack("{s:{s:s}, s:o}", "metadata", "uid", pod->uid, "status", replacing_lists(status));
    return client_patch(pod->kubelet->client, &kube_pods, "status", pod->namespace, pod->name,
                        CLIENT_PATCH_STRATEGIC, patch, answer, err);
}

/* Releases up to 0.11.0 added an address at each reboot. */
static void remove_surplus_addresses(const struct turn *turn)
{
    json_auto_t *status = json_pack("{s[]}", "podIPs");
    json_t *list = json_object_get(status, "podIPs");
    const char *primary = json_str_or_empty(turn->object, "status", "podIP");
    for (enum ip_family family = 0; family < IP_FAMILIES; family++) {
        const char *ip = network_pod_ip(turn->object, family);
        if (ip)
            json_array_insert_new(list, strcmp(ip, primary) ? json_array_size(list) : 0,
                                  json_pack("{ss}", "ip", ip));
    }
    if (json_array_size(list) < json_array_size(json_at(turn->object, "status", "podIPs")))
        patch_status(turn->pod, status, NULL, &(struct err){0});
}

/* What a former kubelet has said of a pod's end stays: it knew why, and the runtime forgets. */
bool turn_tell(struct turn *turn, const struct pod_plan *plan)
{
    struct kubelet_pod *pod = turn->pod;
    struct err err;
    uint8_t hash[32];
    if (turn->gone || turn->held || kubelet_pod_has_vanished(pod))
        return false;
    if (pod->told && kube_pod_terminal(turn->object)) {
        remove_surplus_addresses(turn);
        return false;
    }
    int64_t later_us = telling_us(turn);
    if (later_us) {
        turn_wake(turn, later_us);
        return false;
    }
    json_auto_t *status = status_now(turn, plan);
    hash_status(hash, status);
    bool shown = pod_status_covered(json_object_get(turn->object, "status"), status);
    bool written = memcmp(hash, pod->status_hash, sizeof(hash)) == 0;
    /* What was written comes back by the watch. If it does not, another writer or another history won. */
    int64_t left_us = written ? pod->status_until_us - clock_mono_us() : 0;
    if (!shown && left_us > 0)
        turn_wake(turn, clock_wall_us() + left_us);
    if (shown || left_us > 0)
        return true;
    json_t *answer = NULL;
    int rc = patch_status(pod, status, &answer, &err);
    if (rc == 0) {
        memcpy(pod->status_hash, hash, sizeof(hash));
        pod->status_until_us = clock_mono_us() + 2 * SECOND;
        pod->write_failures = 0;
        json_decref(turn->object);
        turn->object = answer;
    } else {
        write_failed(turn, &err);
    }
    return rc == 0;
}

struct late_status {
    struct task task;
    const struct kubelet_pod *pod;
    json_t *status, *answer;
};

static int64_t write_late(struct task *task)
{
    struct late_status *late = (struct late_status *)task;
    struct err err;
    patch_status(late->pod, late->status, &late->answer, &err); /* the next one says it all, too */
    return POOL_NEVER;
}

struct late_status *turn_tell_if_late(const struct turn *turn, const struct pod_plan *plan)
{
    struct late_status *late = mem_alloc(sizeof(*late));
    *late = (struct late_status){.pod = turn->pod, .status = status_now(turn, plan)};
    task_init(&late->task, write_late, NULL);
    pool_schedule(turn->pod->kubelet->pool, &late->task, clock_mono_us() + SILENCE_US);
    return late;
}

void turn_end_late(struct turn *turn, struct late_status *late)
{
    pool_cancel(turn->pod->kubelet->pool, &late->task);
    if (late->answer) {
        json_decref(turn->object);
        turn->object = late->answer;
    }
    json_decref(late->status);
    free(late);
}
