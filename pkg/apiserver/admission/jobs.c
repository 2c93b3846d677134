/* See jobs.h. */
#include "admission/jobs.h"

#include "base/hex.h"
#include "base/mem.h"
#include "chain/hash.h"
#include "client/kube.h"
#include "object/schedule.h"

#include <stdio.h>
#include <string.h>

/* A user's copy of such a Job is another Job, and must not get the pods of the first. */
static bool is_cronjob_controller(const char *user)
{
    return !strcmp(user, "system:serviceaccount:kube-system:cronjob-controller") ||
           !strcmp(user, "system:kube-controller-manager");
}

int admission_job_uid(struct api_call *call, json_t *job)
{
    struct api_request *request = call->request;
    const json_t *owner = json_array_get(json_at(job, "metadata", "ownerReferences"), 0);
    if (!is_cronjob_controller(request->user.name) || !kube_annotation(job, SCHEDULE_ANNOTATION) ||
        strcmp(json_str_or_empty(owner, "kind"), "CronJob") != 0)
        return 0;
    mem_auto char *identity =
        mem_printf("%s/%s/%s", json_str_or_empty(owner, "uid"), request->namespace, kube_name(job));
    uint8_t hash[HASH_SIZE];
    char hex[2 * HASH_SIZE + 1];
    hash_content(hash, identity, strlen(identity));
    hex_encode(hex, hash, HASH_SIZE);
    snprintf(request->drawn.uid, sizeof(request->drawn.uid), "%.8s-%.4s-8%.3s-8%.3s-%.12s", hex, hex + 8,
             hex + 12, hex + 15, hex + 18);
    return 0;
}
