/* katena volume promote: makes the secondary of a mirrored volume its primary, although it is not in sync. */
#include "output.h"
#include "progress.h"
#include "volume.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "mirror/mirror_record.h"
#include "object/storage.h"

#include <unistd.h>

#define LOOK_US 200000

static int check_primary(struct remote *remote, const json_t *record, struct err *err)
{
    const char *primary = json_str_or_empty(record, "primary");
    mem_auto char *name = remote_segment(primary), *path = mem_printf("/api/v1/nodes/%s", name);
    json_auto_t *node = NULL;
    if (volume_get(remote, path, &node, err))
        return err->code;
    return !strcmp(kube_condition_status(node, "Ready"), "True") &&
                   !json_at(record, "replicas", primary, "problem")
               ? err_set(err, ERR_INVALID,
                         "node %s has the volume, and is ready: drain it to move the volume", primary)
               : 0;
}

/* Makes sure that the secondary has a complete replica. */
static int choose_secondary(json_t *record, struct err *err)
{
    const char *secondary = json_str(record, "secondary");
    if (json_bool_at(record, "inSync"))
        return err_set(err, ERR_INVALID, "the replica on node %s is in sync, and takes over by itself",
                       secondary ?: "");
    if (secondary && mirror_has_state(record, secondary, MIRROR_CONSISTENT))
        return 0;
    if (!json_str(record, "replaced"))
        return err_set(err, ERR_INVALID,
                       "no other node has a complete replica: restore the claim from a backup");
    mirror_record_set_secondary(record, json_str(record, "replaced"));
    return 0;
}

static int request(struct remote *remote, const char *path, struct err *err)
{
    int rc = ERR_CONFLICT;
    for (int tries = 0; rc == ERR_CONFLICT && tries < VOLUME_UPDATE_TRIES; tries++) {
        json_auto_t *volume = NULL;
        char now[TIMEFMT_MAX];
        if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
            return err->code;
        json_auto_t *record = mirror_record_of(volume);
        if (!storage_is_mirrored(volume))
            return err_set(err, ERR_INVALID, "the volume is not mirrored");
        if (json_bool_at(record, "stale") && !mirror_primary_writes(record)) /* the command is repeated */
            return 0;
        if (check_primary(remote, record, err) || choose_secondary(record, err))
            return err->code;
        timefmt_seconds(now, clock_wall_us() / 1000000);
        mirror_record_switch(record, now);
        json_object_set_new(record, "stale", json_true());
        mirror_record_set(volume, record);
        rc = remote_ask(remote, "PUT", path, volume, VOLUME_ASK_TIMEOUT_S, NULL, err);
    }
    return rc;
}

/* *node is the caller's. */
static int await(struct remote *remote, const char *path, int64_t timeout_us, char **node, struct err *err)
{
    progress_show("Waiting for the replica to take over");
    for (int64_t until_us = clock_mono_us() + timeout_us;; usleep(LOOK_US)) {
        json_auto_t *volume = NULL;
        if (remote_ask(remote, "GET", path, NULL, VOLUME_ASK_TIMEOUT_S, &volume, err))
            return err->code;
        json_auto_t *record = mirror_record_of(volume);
        const char *primary = json_str_or_empty(record, "primary");
        const json_t *report = json_at(record, "replicas", primary);
        if (json_at(report, "problem"))
            return err_set(err, ERR_UNAVAILABLE, "node %s: %s", primary,
                           json_str_or_empty(report, "problem"));
        if (mirror_primary_writes(record)) {
            *node = mem_strdup(primary);
            return 0;
        }
        if (clock_mono_us() > until_us)
            return err_set(err, ERR_TIMEOUT, "timed out: node %s takes over once it reaches the majority",
                           primary);
    }
}

int volume_promote(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct volume_arguments *a = arguments;
    json_auto_t *claim = NULL;
    if (volume_refuse_class_and_as(a, err) || volume_find_claim(remote, a, word, &claim, err))
        return err->code;
    mem_auto char *name = remote_segment(json_str(claim, "spec", "volumeName")), *node = NULL;
    mem_auto char *path = mem_printf("/api/v1/persistentvolumes/%s", name);
    if (request(remote, path, err) || await(remote, path, a->timeout_us, &node, err))
        return err->code;
    output_result(json_pack("{ss ss ss ss}", "outcome", "Promoted", "namespace", kube_namespace(claim),
                            "claim", kube_name(claim), "node", node),
                  "the claim %s/%s continues with the replica on node %s", kube_namespace(claim),
                  kube_name(claim), node);
    return 0;
}
