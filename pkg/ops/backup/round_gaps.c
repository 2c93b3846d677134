/* Shows on each claim whose volume has no copy in any backup why that is so. The condition raises an alert.
 */
#include "backup/round_internal.h"

#include "backup/gaps_plan.h"
#include "base/clock.h"
#include "base/log.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/condition.h"

#include <string.h>

static const struct client_resource volumes_resource = {"", "v1", "persistentvolumes"};
static const struct client_resource claims_resource = {"", "v1", "persistentvolumeclaims"};

/* gap NULL: the condition goes. After a failure the next round tries again. */
static void show(struct client *client, const json_t *claim, const json_t *gap)
{
    const json_t *shown = kube_condition(claim, BACKUP_CLAIM_CONDITION);
    struct err err;
    if (gap ? json_equal(json_at(shown, "message"), json_at(gap, "message")) : !shown)
        return;
    const struct condition wanted = {BACKUP_CLAIM_CONDITION, false, json_str(gap, "reason"),
                                     json_str(gap, "message")};
    json_t *condition = gap ? condition_new(shown, &wanted, clock_wall_us())
                            : json_pack("{ss ss}", "type", BACKUP_CLAIM_CONDITION, "$patch", "delete");
    json_auto_t *patch = json_pack("{s{s[o]}}", "status", "conditions", condition);
    int rc = client_patch(client, &claims_resource, "status", kube_namespace(claim), kube_name(claim),
                          CLIENT_PATCH_STRATEGIC, patch, NULL, &err);
    if (rc && rc != ERR_NOT_FOUND)
        log_warn("backup", "cannot write the condition of claim %s/%s: %s", kube_namespace(claim),
                 kube_name(claim), err.message);
}

/* found has the gap of each volume that is one, and true for those that only another node can judge. */
static void show_all(struct client *client, const json_t *claims, const json_t *found)
{
    json_t *claim;
    size_t i;
    json_array_foreach(claims, i, claim)
    {
        const json_t *gap = json_at(found, json_str_or_empty(claim, "spec", "volumeName"));
        const char *reason = json_str_or_empty(kube_condition(claim, BACKUP_CLAIM_CONDITION), "reason");
        bool bound = !strcmp(json_str_or_empty(gap, "namespace"), kube_namespace(claim)) &&
                     !strcmp(json_str_or_empty(gap, "claim"), kube_name(claim));
        if (!json_is_true(gap) || strcmp(reason, BACKUP_GAP_NO_COPY) != 0)
            show(client, claim, bound ? gap : NULL);
    }
}

static int report(struct round *r, json_t *gaps, struct err *err)
{
    struct client *client = r->setup->client;
    json_auto_t *nodes = NULL, *volumes = NULL, *claims = NULL, *found = json_object();
    json_t *volume;
    size_t i;
    if (client_list(client, &volumes_resource, NULL, NULL, NULL, &volumes, err) ||
        (json_array_size(volumes) && client_list(client, &kube_nodes, NULL, NULL, NULL, &nodes, err)) ||
        client_list(client, &claims_resource, NULL, NULL, NULL, &claims, err))
        return err->code;
    const struct gap_view view = {nodes, r->setup->node_name, r->point, r->problems};
    json_array_foreach(volumes, i, volume)
    {
        bool unknown = false;
        json_auto_t *gap = backup_gap(&view, volume, &unknown);
        if (gap && !strcmp(json_str_or_empty(gap, "reason"), BACKUP_GAP_NO_COPY) &&
            (r->runtime || json_at(gap, "agent")) && !json_at(r->problems, kube_name(volume)))
            continue; /* it has come during the round */
        json_array_append(gaps, gap);
        json_object_set(found, kube_name(volume), unknown ? json_true() : gap);
    }
    show_all(client, claims, found);
    return 0;
}

int round_report_gaps(struct round *r, json_t *gaps, struct err *err)
{
    if (round_hold_node(r, err))
        return err->code;
    int rc = report(r, gaps, err);
    round_release_node(r);
    return rc;
}

void round_withdraw_gaps(struct client *client)
{
    json_auto_t *claims = NULL;
    client_list(client, &claims_resource, NULL, NULL, NULL, &claims, &(struct err){0});
    show_all(client, claims, NULL);
}
