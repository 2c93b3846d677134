/* The condition Dangling of FlowSchemas: whether their priority level is missing. They are few, and change
 * together in one block. One key: "all". */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/condition.h"

static const struct client_resource schemas = {"flowcontrol.apiserver.k8s.io", "v1", "flowschemas"};
static const struct client_resource levels = {"flowcontrol.apiserver.k8s.io", "v1",
                                              "prioritylevelconfigurations"};

static void flowschema_event(struct controller *self, const struct watched *kind, enum client_event event,
                             const json_t *object)
{
    (void)event;
    (void)object;
    if (!strcmp(kind->resource.group, schemas.group))
        controller_add(self, "all");
}

/* NULL: its status says so already. */
static json_t *make_patch(const json_t *schema, const json_t *present, int64_t now_us)
{
    const char *level = json_str_or_empty(schema, "spec", "priorityLevelConfiguration", "name");
    bool found = false;
    for (size_t i = 0; i < json_array_size(present); i++)
        found |= !strcmp(kube_name(json_array_get(present, i)), level);
    if (!strcmp(kube_condition_status(schema, "Dangling"), found ? "False" : "True"))
        return NULL;
    mem_auto char *message =
        mem_printf("This FlowSchema references the PriorityLevelConfiguration object named \"%s\" %s", level,
                   found ? "and it exists" : "but there is no such object");
    const struct condition dangling = {"Dangling", !found, found ? "Found" : "NotFound", message};
    return json_pack("{s{s[o]}}", "status", "conditions", condition_new(NULL, &dangling, now_us));
}

static int flowschema_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                           struct err *err)
{
    json_auto_t *all = NULL, *present = NULL, *patches = json_array();
    int rc = client_list(self->client, &schemas, NULL, NULL, NULL, &all, err)
                 ?: client_list(self->client, &levels, NULL, NULL, NULL, &present, err);
    mem_auto struct client_call *calls = mem_calloc(json_array_size(all) + 1, sizeof(*calls));
    size_t count = 0;
    for (size_t i = 0; !rc && i < json_array_size(all); i++) {
        json_t *schema = json_array_get(all, i), *patch = make_patch(schema, present, in->now_us);
        if (!patch)
            continue;
        json_array_append_new(patches, patch);
        calls[count++] = (struct client_call){.request = {.verb = CLIENT_PATCH,
                                                          .resource = schemas,
                                                          .subresource = "status",
                                                          .name = kube_name(schema),
                                                          .body = patch,
                                                          .patch = CLIENT_PATCH_STRATEGIC},
                                              .no_out = true};
    }
    client_do_all(self->client, calls, count);
    for (size_t i = 0; i < count && !rc; i++) {
        *err = calls[i].err;
        rc = err->code;
    }
    *again_us = 0;
    return rc;
}

const struct controller_type flowschema_controller = {
    .name = "flowschema",
    .account = "flowschema-controller",
    .size = sizeof(struct controller),
    .kind = &schemas,
    .event = flowschema_event,
    .sync = flowschema_sync,
};
