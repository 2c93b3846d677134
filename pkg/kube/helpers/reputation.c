/* See reputation.h. */
#include "helpers/reputation.h"

#include "codec/json.h"

#define INTERVAL_DEFAULT_S 3600

const struct client_resource kube_reputations = {"katena.io", "v1alpha1", "reputations"};

json_t *reputation_of_node(const json_t *reputation, const char *name)
{
    const json_t *records = json_at(reputation, "status", "nodes");
    json_t *record;
    size_t i;
    json_array_foreach(records, i, record)
    {
        if (!strcmp(json_str_or_empty(record, "name"), name))
            return record;
    }
    return NULL;
}

json_t *reputation_preference(const json_t *reputation)
{
    if (strcmp(json_str_or_empty(reputation, "spec", "scheduling"), "Prefer") != 0)
        return NULL;
    json_t *scores = json_object(), *record;
    size_t i;
    json_array_foreach(json_at(reputation, "status", "nodes"), i, record)
    {
        json_set_int(scores, json_str_or_empty(record, "name"), json_int_or(0, record, "score"));
    }
    return scores;
}

int64_t reputation_interval_s(const json_t *reputation)
{
    return json_int_or(INTERVAL_DEFAULT_S, reputation, "spec", "intervalSeconds");
}
