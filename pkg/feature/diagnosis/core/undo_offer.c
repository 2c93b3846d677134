/* See undo_offer.h. */
#include "diagnosis/core/undo_offer.h"

#include "diagnosis/core/blame.h"

#define NAMED_MAX 5
#define RUN_US (600 * SECOND_US) /* writes that are further apart belong to two runs */

static bool holds_data(const char *resource)
{
    static const char *const resources[] = {"persistentvolumeclaims", "persistentvolumes", "namespaces",
                                            "customresourcedefinitions", "statefulsets"};
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++)
        if (!strcmp(resource, resources[i]))
            return true;
    return false;
}

/* What the run of a change has created; the caller's. */
static json_t *created_with(const struct graph *g, const json_t *change)
{
    json_t *found = json_array();
    json_each (creation, json_object_get(g->facts->creations, json_str_or_empty(change, "run")))
        if (llabs(blame_time(creation) - blame_time(change)) < RUN_US)
            json_array_append(found, (json_t *)creation);
    return found;
}

/* As a policy or a quota does. Without any other object, nothing would work either. */
static bool broke_something_older(const struct finding *f)
{
    const json_t *symptom = f->steps[f->step_count - 1].object, *created = blame_object(f->change);
    return strcmp(kube_uid(symptom), kube_uid(created)) != 0 &&
           kube_created(symptom) <= blame_time(f->change);
}

static const char *list_names(struct graph *g, const json_t *creations)
{
    const char *text = "";
    size_t named = 0, count = json_array_size(creations);
    json_each (creation, creations)
        if (named < NAMED_MAX && json_at(creation, "name"))
            text = graph_text(g, "%s%s%s/%s", text, named++ ? ", " : "",
                              json_str_or_empty(creation, "resource"), json_str_or_empty(creation, "name"));
    if (named == count)
        return text;
    return graph_text(g, "%s%s%zu other object%s", text, named ? " and " : "", count - named,
                      count - named == 1 ? "" : "s");
}

void undo_offer_add(json_t *description, const struct finding *f)
{
    if (blame_time(f->change) - f->g->facts->changes_since_us < RUN_US)
        return; /* what the run has created before is not known */
    if (!json_at(f->change, "after") && json_is("Node", f->change, "before", "kind"))
        return; /* an undo creates no Node */
    json_auto_t *creations = created_with(f->g, f->change);
    if (!json_at(f->change, "before") && (json_array_size(creations) > 1 || !broke_something_older(f)))
        return;
    json_each (creation, creations)
        if (holds_data(json_str_or_empty(creation, "resource")))
            return;
    json_set_str(description, "undo",
                 graph_text(f->g, "katena undo %.12s", json_str_or_empty(f->change, "id")));
    if (json_array_size(creations))
        json_set_str(description, "undoDeletes", list_names(f->g, creations));
}
