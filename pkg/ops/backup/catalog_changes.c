/* Finds the files of changes.h in the backups of all nodes. See catalog_internal.h. */
#include "backup/catalog_internal.h"

#include "backup/changes.h"
#include "cluster/nodes.h"
#include "codec/base64.h"
#include "codec/json.h"

/* A node that joined later has no older changes, but other members or former ones may. */
static int ask_others(const struct catalog *catalog, const json_t *question, json_t *answer)
{
    json_auto_t *names = json_object(), *own_only = json_deep_copy(question),
                *members = catalog->server ? nodes_list(catalog->server) : NULL;
    struct err ignored;
    const char *name;
    json_t *each;
    size_t i;
    repository_nodes(catalog->vault, names, &ignored);
    json_array_foreach(json_at(members, "items"), i, each)
        json_object_set(names, json_str_or_empty(each, "name"), each);
    json_object_del(names, catalog->vault->node);
    json_object_set_new(own_only, "ownOnly", json_true());
    json_object_foreach(names, name, each)
    {
        json_auto_t *theirs = NULL;
        if (!json_object_size(answer) && !catalog_ask(catalog, name, own_only, &theirs, &ignored))
            json_object_update(answer, theirs);
    }
    return 0;
}

int catalog_changes(const struct catalog *catalog, const json_t *question, json_t *answer, struct err *err)
{
    buf_auto struct buf cluster = BUF_INIT, file = BUF_INIT, text = BUF_INIT;
    int64_t time_us = 0;
    int rc = repository_get(catalog->vault, REPOSITORY_CLUSTER, &cluster, err);
    if (!rc && !strcmp(buf_str(&cluster), json_str_or_empty(question, "cluster")))
        rc = changes_load(catalog->vault, json_int_or(INT64_MAX, question, "until"), &file, &time_us, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (!file.len)
        return json_bool_at(question, "ownOnly") ? 0 : ask_others(catalog, question, answer);
    base64_encode(&text, file.data, file.len);
    json_set_int(answer, "time", time_us);
    json_set_str(answer, "file", text.data);
    return 0;
}
