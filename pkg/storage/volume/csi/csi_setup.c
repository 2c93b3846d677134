/*
 * Sets up a pod's CSI volume in steps: attached, recorded, staged, published, expanded. Each call is
 * idempotent.
 */
#include "volume/csi/csi_internal.h"

#include "base/mem.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "cri/grpc.h"
#include "helpers/csi.h"
#include "object/storage.h"
#include "volume/claim_volume.h"
#include "volume/volume_source.h"

#include <libgen.h>
#include <string.h>

#define TOKENS "csi.storage.k8s.io/serviceAccount.tokens"
#define REPUBLISH_US (60 * INT64_C(1000000))
#define RETRY_US (10 * INT64_C(1000000))

static const struct plugin_method node_stage =
    PLUGIN_METHOD(CSI__NODE "NodeStageVolume", stage, empty, CSI__TIMEOUT_S);
static const struct plugin_method node_publish =
    PLUGIN_METHOD(CSI__NODE "NodePublishVolume", publish, empty, CSI__TIMEOUT_S);
static const struct plugin_method node_expand =
    PLUGIN_METHOD(CSI__NODE "NodeExpandVolume", expand, empty, CSI__TIMEOUT_S);

struct setup {
    const struct volume_context *context;
    struct csi *csi;
    struct csi_view view;
    const json_t *record; /* from before; NULL: none */
    json_t *request;
    bool begun;   /* the driver may have done something */
    bool refused; /* a larger size, by the driver itself */
};

static void come_again(const struct volume_context *context, int64_t delay_us)
{
    if (!*context->due_us || context->now_us + delay_us < *context->due_us)
        *context->due_us = context->now_us + delay_us;
}

/* ---- what is read for the calls ---- */

static int add_secret(json_t *secrets, const char *key, const json_t *encoded, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (!base64_decode(&text, json_or_empty_(encoded)) || strlen(buf_str(&text)) != text.len ||
        json_object_set_new(secrets, key, json_string(buf_str(&text))) != 0)
        return err_set(err, ERR_INVALID, "the key \"%s\" of the driver's secret is not text", key);
    return 0;
}

/* member: the reference for the next call. That of an inline volume has no namespace. */
static int read_secrets(struct setup *s, const char *member, struct err *err)
{
    const json_t *ref = json_object_get(csi_settings(&s->view.source), member);
    const char *namespace =
        s->view.source.volume ? json_str_or_empty(ref, "namespace") : kube_namespace(s->view.pod),
               *key;
    json_auto_t *secret = NULL;
    json_t *secrets = json_object(), *value;
    json_object_set_new(s->request, "secrets", secrets);
    int rc = ref ? client_get(s->context->client, &kube_secrets, namespace, json_str_or_empty(ref, "name"),
                              &secret, err)
                 : 0;
    json_object_foreach(json_object_get(secret, "data"), key, value)
    {
        rc = rc ? rc : add_secret(secrets, key, value, err);
    }
    return rc;
}

static int add_tokens(struct setup *s, struct err *err)
{
    json_auto_t *tokens = json_object();
    buf_auto struct buf text = BUF_INIT;
    size_t i;
    json_t *wish;
    json_array_foreach(json_object_get(s->view.wishes, "tokenRequests"), i, wish)
    {
        json_t *token = NULL;
        int rc = volume_source_token(s->context, wish, &token, err);
        if (rc)
            return rc;
        json_object_set_new(tokens, json_str_or_empty(wish, "audience"), token);
    }
    json_dump_buf(&text, tokens);
    const char *place =
        json_bool_at(s->view.wishes, "serviceAccountTokenInSecrets") ? "secrets" : "volume_context";
    if (json_object_size(tokens))
        json_set_str(json_object_get(s->request, place), TOKENS, buf_str(&text));
    return 0;
}

static bool needs_attachment(const struct setup *s)
{
    return s->view.source.volume && csi_attaches(s->view.wishes);
}

static int read_attachment(struct setup *s, struct err *err)
{
    if (!needs_attachment(s))
        return 0;
    mem_auto char *name = csi_attachment_name(s->view.source.volume, s->csi->host->node_name);
    json_auto_t *attachment = NULL;
    int rc = client_get(s->context->client, &kube_volumeattachments, NULL, name, &attachment, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    const char *why = json_str_or_empty(attachment, "status", "attachError", "message");
    *s->context->waiting = !json_bool_at(attachment, "status", "attached") || kube_deleting(attachment);
    if (*s->context->waiting)
        return err_set(err, ERR_UNAVAILABLE, "PV \"%s\" is not attached to the node yet%s%s",
                       kube_name(s->view.source.volume), *why ? ": " : "", why);
    json_object_set(s->request, "publish_context", json_at(attachment, "status", "attachmentMetadata"));
    return 0;
}

/* ---- the calls ---- */

/* state: "published", "refused" or NULL; size: that the pod has, if it is published. */
static int note(struct setup *s, const char *state, int64_t size, struct err *err)
{
    const json_t *pod = s->view.pod;
    mem_auto char *in_use = needs_attachment(s) ? csi_unique_name(s->view.source.volume) : NULL;
    json_auto_t *record =
        json_pack("{s{ss ss ss} ss ss ss ss* ss* sI}", "pod", "uid", kube_uid(pod), "namespace",
                  kube_namespace(pod), "name", kube_name(pod), "driver", json_str(s->view.driver, "name"),
                  "volume_id", json_str(s->request, "volume_id"), "target_path",
                  json_str(s->request, "target_path"), "staging_target_path",
                  json_str(s->request, "staging_target_path"), "in_use", in_use, "size", (json_int_t)size);
    if (state)
        json_object_set_new(record, state, json_true());
    return volume_records_keep(s->csi->records, record, err);
}

/* Once the Node says that the volume is in use, nobody begins to detach it; somebody may have before. */
static int hold(struct setup *s, struct err *err)
{
    int rc = read_attachment(s, err);
    if (!rc)
        rc = note(s, NULL, 0, err);
    if (!rc && needs_attachment(s))
        rc = volume_records_report(s->csi->records, err);
    return rc ? rc : read_attachment(s, err);
}

static int begin(struct setup *s, const struct plugin_method *method, struct err *err)
{
    int rc = csi__call(s->csi, s->view.driver, method, s->request, err);
    s->begun |= !grpc_is_final(rc);
    return rc;
}

static int stage(struct setup *s, struct err *err)
{
    const char *path = json_str(s->request, "staging_target_path");
    if (!path)
        return 0;
    int rc = volume_make_dirs(path, 0750, err);
    if (!rc)
        rc = read_secrets(s, "nodeStageSecretRef", err);
    return rc ? rc : begin(s, &node_stage, err);
}

/* The target itself is the driver's to make. */
static int publish(struct setup *s, struct err *err)
{
    mem_auto char *parent = mem_strdup(json_str_or_empty(s->request, "target_path"));
    csi_tell_of_pod(s->request, &s->view);
    int rc = volume_make_dirs(dirname(parent), 0750, err);
    if (!rc)
        rc = read_secrets(s, "nodePublishSecretRef", err);
    if (!rc)
        rc = add_tokens(s, err);
    return rc ? rc : begin(s, &node_publish, err);
}

static int publish_first(struct setup *s, struct err *err)
{
    s->begun = s->record && !json_bool_at(s->record, "refused");
    int rc = hold(s, err);
    if (rc)
        return rc;
    rc = csi__share(s->csi, err);
    if (!rc)
        rc = stage(s, err);
    if (!rc)
        rc = publish(s, err);
    if (!rc && csi_wants_group(&s->view, s->request))
        rc = claim_volume_set_group(s->view.pod, json_str_or_empty(s->request, "target_path"), err);
    if (rc && !s->begun)
        note(s, "refused", 0, NULL);
    return rc ? rc
              : note(s, "published", storage_size(json_at(s->view.source.claim, "status", "capacity")), err);
}

static int publish_again(struct setup *s, struct err *err)
{
    int rc = read_attachment(s, err);
    return rc ? rc : publish(s, err);
}

/* Of this node's part alone: where several have the volume, each does its own. */
static int expand_here(struct setup *s, struct err *err)
{
    int rc = read_secrets(s, "nodeExpandSecretRef", err);
    if (!rc && csi_can(s->view.driver, CSI_EXPANDS)) {
        rc = csi__call(s->csi, s->view.driver, &node_expand, s->request, err);
        s->refused = grpc_is_final(rc);
    }
    return rc ? rc
              : note(s, "published", storage_size(json_at(s->view.source.volume, "spec", "capacity")), err);
}

static int expand(struct setup *s, struct err *err)
{
    struct err own;
    int rc = expand_here(s, err);
    json_auto_t *claim = !rc          ? csi_expanded_claim(&s->view.source)
                         : s->refused ? csi_unexpanded_claim(&s->view.source, err, s->context->now_us)
                                      : NULL;
    int written = claim ? client_update(s->context->client, &claim_volume_claims, "status", claim, NULL,
                                        rc ? &own : err)
                        : 0;
    if (!rc && !written)
        event_record_kind(s->csi->host->events, "v1", "PersistentVolumeClaim", claim, EVENT_NORMAL,
                          "FileSystemResizeSuccessful",
                          "MountVolume.NodeExpandVolume succeeded for volume \"%s\"",
                          kube_name(s->view.source.volume));
    return rc ?: written == ERR_CONFLICT ? 0 : written; /* the claim's change brings the pod here again */
}

/* Takes a step with the driver, while no other pod works on the volume. */
static int with_driver(struct setup s, int (*step)(struct setup *, struct err *), struct err *err)
{
    json_auto_t *driver = csi__driver(s.csi, json_str_or_empty(csi_settings(&s.view.source), "driver"), err);
    s.view.driver = driver;
    json_auto_t *request = driver ? csi_request(&s.view, err) : NULL;
    if (!request)
        return err->code;
    s.request = request;
    keyed_mutex_lock(&s.csi->records->locks, json_str_or_empty(request, "volume_id"));
    int rc = step(&s, err);
    keyed_mutex_unlock(&s.csi->records->locks, json_str_or_empty(request, "volume_id"));
    return rc;
}

/* What fails with a volume that is mounted keeps no container from starting. */
static void try_step(const struct setup *s, int (*step)(struct setup *, struct err *), const char *reason)
{
    struct err err;
    if (!with_driver(*s, step, &err))
        return;
    event_record(s->csi->host->events, s->view.pod, EVENT_WARNING, reason, "volume \"%s\" : %s",
                 json_str_or_empty(s->view.source.entry, "name"), err.message);
    come_again(s->context, RETRY_US);
}

int csi_setup(const struct volume_context *context, const struct volume_origin *source, char **path,
              struct err *err)
{
    json_auto_t *wishes = NULL, *records = volume_records_all(context->records);
    int rc =
        csi_read_wishes(context->client, json_str_or_empty(csi_settings(source), "driver"), &wishes, err);
    struct setup s = {.context = context,
                      .csi = context->csi,
                      .view = {.source = *source,
                               .pod = context->fields->pod,
                               .wishes = wishes,
                               .plugin_dir = context->csi->host->plugin_dir}};
    *path = csi_target(&s.view);
    s.record = json_object_get(records, *path);
    bool published = json_bool_at(s.record, "published");
    if (!rc && !published)
        rc = with_driver(s, publish_first, err);
    if (rc)
        return rc;
    if (json_bool_at(wishes, "requiresRepublish")) {
        if (published)
            try_step(&s, publish_again, "FailedMount");
        come_again(context, REPUBLISH_US);
    }
    if (csi_wants_expansion(source))
        try_step(&s, expand, "FileSystemResizeFailed");
    else if (published && csi_expanded_elsewhere(source, json_int_or(0, s.record, "size")))
        try_step(&s, expand_here, "FileSystemResizeFailed");
    return 0;
}
