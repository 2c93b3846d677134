/* See history.h. */
#include "controller/apps/history.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/removals.h"

#include <string.h>

const struct client_resource history_revisions = {"apps", "v1", "controllerrevisions"};

bool history_event(struct controller *self, struct orphans *orphans, enum client_event event,
                   const json_t *revision)
{
    const json_t *ref = kube_controller(revision);
    if (event != CLIENT_ADDED && !strcmp(json_str_or_empty(ref, "kind"), self->own->kind->kind)) {
        mem_auto char *key = mem_printf("%s/%s", kube_namespace(revision), json_str_or_empty(ref, "name"));
        controller_add(self, key);
    }
    return orphans_note(orphans, event, revision);
}

/* The name is taken. By the same template: it serves as well. By another one: the next try has another name.
 */
static int resolve_collision(struct controller *self, json_t *owner, struct revision_plan *history,
                             struct err *err)
{
    json_auto_t *found = NULL;
    int rc = client_get(self->client, &history_revisions, kube_namespace(owner), kube_name(history->current),
                        &found, err);
    if (rc)
        return rc;
    if (revision_matches(found, owner)) {
        json_decref(history->current);
        history->current = json_incref(found);
        return 0;
    }
    json_t *status = json_object_ensure(owner, "status");
    json_set_int(status, "collisionCount", json_int_or(0, status, "collisionCount") + 1);
    rc = client_update(self->client, &self->own->resource, "status", owner, NULL, err);
    return rc ? rc : err_set(err, ERR_CONFLICT, "the revision's name collides with that of another template");
}

static int write_revision(struct controller *self, json_t *owner, struct revision_plan *history,
                          struct err *err)
{
    if (history->renumber)
        return client_update(self->client, &history_revisions, NULL, history->current, NULL, err);
    if (!history->create)
        return 0;
    int rc =
        client_create(self->client, &history_revisions, kube_namespace(owner), history->current, NULL, err);
    return rc == ERR_EXISTS ? resolve_collision(self, owner, history, err) : rc;
}

int history_load(struct controller *self, struct orphans *orphans, json_t *owner, const char *label,
                 struct revision_plan *history, struct err *err)
{
    struct ownership ownership = {.client = self->client,
                                  .resource = &history_revisions,
                                  .orphans = orphans,
                                  .owner_resource = &self->own->resource,
                                  .api_version = self->own->api_version,
                                  .kind = self->own->kind->kind,
                                  .owner = owner};
    json_auto_t *owned = NULL;
    int rc = ownership_claim(&ownership, &owned, err);
    if (rc)
        return rc;
    revision_plan(history, owner, label, owned, controller_reference(self, owner));
    rc = write_revision(self, owner, history, err);
    if (rc)
        revision_plan_free(history);
    return rc;
}

int history_remove(struct controller *self, const json_t *revisions, struct err *err)
{
    struct removals removals;
    size_t i;
    json_t *revision;
    removals_begin(&removals, self->client);
    json_array_foreach(revisions, i, revision)
        removals_add(&removals, &history_revisions, revision, "Background");
    return removals_end(&removals, err);
}
