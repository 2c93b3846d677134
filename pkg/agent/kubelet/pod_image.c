/* See pod_image.h. */
#include "kubelet/pod_image.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "cri/registry_hosts.h"
#include "image/images.h"
#include "image/image_name.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/pull_credentials.h"

#include <stdio.h>
#include <string.h>

#define RETRY_MIN_US (10 * INT64_C(1000000))
#define RETRY_MAX_US (300 * INT64_C(1000000))

/* As Go prints a duration: 56ms, 1.5s, 2m0.25s. */
static void duration_text(char out[48], int64_t ms)
{
    char seconds[32];
    int len = snprintf(seconds, sizeof(seconds), "%lld.%03lld", (long long)(ms / 1000 % 60),
                       (long long)(ms % 1000));
    while (seconds[len - 1] == '0' || seconds[len - 1] == '.')
        if (seconds[--len] == '.')
            break;
    if (ms < 1000)
        snprintf(out, 48, "%lldms", (long long)ms);
    else if (ms < 60000)
        snprintf(out, 48, "%.*ss", len, seconds);
    else
        snprintf(out, 48, "%lldm%.*ss", (long long)ms / 60000, len, seconds);
}

/* The pod's imagePullSecrets, the caller's; those that cannot be had are told of and left out. */
static json_t *pull_secrets(struct kubelet *k, const json_t *pod)
{
    json_t *secrets = json_array(), *reference;
    struct buf missing buf_auto = BUF_INIT;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "imagePullSecrets"), i, reference)
    {
        const char *name = json_str_or_empty(reference, "name");
        json_t *secret = NULL;
        if (!*name)
            continue;
        if (client_get(k->client, &kube_secrets, kube_namespace(pod), name, &secret, NULL) == 0)
            json_array_append_new(secrets, secret);
        else
            buf_printf(&missing, "%s%s", missing.len ? ", " : "", name);
    }
    if (missing.len)
        event_record(
            k->events, pod, EVENT_WARNING, "FailedToRetrieveImagePullSecret",
            "Unable to retrieve some image pull secrets (%s); attempting to pull the image may not succeed.",
            missing.data);
    return secrets;
}

static json_t *logins_for(struct kubelet *k, const json_t *pod, const char *image)
{
    json_auto_t *secrets = pull_secrets(k, pod);
    return pull_credentials(secrets, image);
}

/* Secrets are read only for an image that needs one. */
static bool may_use(struct kubelet *k, const json_t *pod, const char *image, const Cri__Image *present)
{
    mem_auto char *name = image_name_full(image), *repository = image_name_repository(image);
    if (images_permit(k->images, &(struct image_wish){image, name, repository, NULL}, present))
        return true;
    json_auto_t *logins = logins_for(k, pod, image);
    return images_permit(k->images, &(struct image_wish){image, name, repository, logins}, present);
}

/* The pull may well succeed, from the registry itself and not from its mirror. */
static void check_registry_config(struct kubelet *k, const json_t *pod, const char *repository)
{
    mem_auto char *registry = mem_strndup(repository, strcspn(repository, "/"));
    struct err err;
    if (!registry_hosts_check(k->data_dir, registry, &err))
        return;
    log_warn("kubelet", "%s", err.message);
    event_record(k->events, pod, EVENT_WARNING, "InvalidRegistryConfig", "On node %s, %s", k->node_name,
                 err.message);
}

static void record_transfer(struct kubelet *k, const json_t *pod, const char *image,
                            const struct image_outcome *outcome)
{
    event_record(k->events, pod, EVENT_NORMAL, "PulledFromNode",
                 "%ju bytes of image \"%s\" came from node %s", (uintmax_t)outcome->bytes, image,
                 outcome->from);
}

/* An image that another node has imported counts as present. */
static int inspect(struct kubelet *k, const json_t *pod, const char *image, Cri__ImageStatusResponse **status,
                   struct err *err)
{
    struct image_outcome outcome;
    int rc = k->rt->ops->image_status(k->rt, image, status, err);
    if (rc || (*status)->image)
        return rc;
    mem_auto char *name = image_name_full(image);
    if (!images_fetch_imported(k->images, name, &outcome))
        return 0;
    if (*outcome.from)
        record_transfer(k, pod, image, &outcome);
    cri_free(*status);
    *status = NULL;
    return k->rt->ops->image_status(k->rt, image, status, err);
}

static int pull(struct kubelet *k, const json_t *pod, const char *image, struct err *err)
{
    mem_auto char *name = image_name_full(image), *repository = image_name_repository(image);
    json_auto_t *logins = logins_for(k, pod, image);
    struct image_outcome outcome;
    char then[TIMEFMT_MAX];
    check_registry_config(k, pod, repository);
    int rc = images_pull(k->images, &(struct image_wish){image, name, repository, logins}, &outcome, err);
    timefmt_seconds(then, outcome.unasked_us / 1000000);
    if (!rc && outcome.unasked_us)
        event_record(k->events, pod, EVENT_WARNING, "RegistryUnreachable",
                     "Using image \"%s\", which node %s %s at %s: %.600s", image, outcome.from,
                     outcome.imported ? "imported" : "pulled", then, err->message);
    else if (!rc && outcome.bytes)
        record_transfer(k, pod, image, &outcome);
    return rc;
}

static int pull_told(struct kubelet_container *c, const json_t *object, const char *image,
                     Cri__ImageStatusResponse **status)
{
    struct kubelet *k = c->pod->kubelet;
    struct err err;
    char took[48];
    container_event(c, object, EVENT_NORMAL, "Pulling", "Pulling image \"%s\"", image);
    int64_t start = clock_mono_us();
    int rc = pull(k, object, image, &err);
    duration_text(took, (clock_mono_us() - start) / 1000);
    if (rc) {
        container_event(c, object, EVENT_WARNING, "Failed", "Failed to pull image \"%s\": %s", image,
                        err.message);
        c->pull_failed_us = clock_wall_us();
        free(c->pull_failed);
        c->pull_failed = mem_strdup(image);
        container_start_failed(c, object, "ErrImagePull", err.message,
                               retry_time_us(++c->pull_failures, RETRY_MIN_US, RETRY_MAX_US));
        return rc;
    }
    c->pull_failures = 0;
    pool_schedule(k->pool, &k->node_task, 0); /* the Node names its images */
    cri_free(*status);
    *status = NULL;
    rc = k->rt->ops->image_status(k->rt, image, status, &err);
    unsigned long long size = rc == 0 && (*status)->image ? (*status)->image->size : 0;
    container_event(c, object, EVENT_NORMAL, "Pulled",
                    "Successfully pulled image \"%s\" in %s (%s including waiting). Image size: %llu bytes.",
                    image, took, took, size);
    return rc;
}

/* No attempt is worth it as long as the image has this name. */
static int bad_name(struct kubelet_container *c, const json_t *object, const char *image, const char *problem)
{
    char *message mem_auto =
        mem_printf("Failed to apply default image tag \"%s\": couldn't parse image name \"%s\": %s", image,
                   image, problem);
    if (!c->wait_reason)
        container_event(c, object, EVENT_WARNING, "InspectFailed", "%s", message);
    container_start_failed(c, object, "InvalidImageName", message,
                           retry_time_us(1, RETRY_MIN_US, RETRY_MAX_US));
    return ERR_INVALID;
}

static int ensure(struct kubelet_container *c, const json_t *object, const char *image, const char *policy,
                  Cri__ImageStatusResponse **status)
{
    struct kubelet *k = c->pod->kubelet;
    struct err err;
    char *problem mem_auto = image_name_problem(image);
    if (problem)
        return bad_name(c, object, image, problem);
    int rc = inspect(k, object, image, status, &err);
    if (rc) {
        container_event(c, object, EVENT_WARNING, "InspectFailed", "Failed to inspect image \"%s\": %s",
                        image, err.message);
        container_start_failed(c, object, "ImageInspectError", err.message,
                               retry_time_us(1, RETRY_MIN_US, RETRY_MAX_US));
        return rc;
    }
    bool present = (*status)->image != NULL;
    if (present && strcmp(policy, "Always") != 0 && may_use(k, object, image, (*status)->image)) {
        container_event(c, object, EVENT_NORMAL, "Pulled",
                        "Container image \"%s\" already present on machine and can be accessed by the pod",
                        image);
        return 0;
    }
    if (strcmp(policy, "Never") != 0)
        return pull_told(c, object, image, status);
    char *message mem_auto =
        mem_printf("Container image \"%s\" is not present with pull policy of Never", image);
    if (!c->wait_reason)
        container_event(c, object, EVENT_WARNING, "ErrImageNeverPull", "%s", message);
    container_start_failed(c, object, "ErrImageNeverPull", message,
                           retry_time_us(1, RETRY_MIN_US, RETRY_MAX_US));
    return ERR_NOT_FOUND;
}

int pod_image_ensure(struct kubelet_container *c, const json_t *object, const char *image, const char *policy,
                     Cri__ImageStatusResponse **status)
{
    c->image_changes = c->pod->kubelet->image_changes;
    int rc = ensure(c, object, image, policy, status);
    c->lacks_image = rc != 0;
    if (rc == 0 && !(*status)->image) {
        container_start_failed(c, object, "ImageInspectError",
                               "the image was removed immediately after it was pulled",
                               retry_time_us(1, RETRY_MIN_US, RETRY_MAX_US));
        return ERR_NOT_FOUND;
    }
    if (rc == 0)
        image_used(c->pod->kubelet, (*status)->image->id);
    return rc;
}

bool pod_image_may_have_come(const struct kubelet_container *c)
{
    return c->lacks_image && c->image_changes != c->pod->kubelet->image_changes;
}
