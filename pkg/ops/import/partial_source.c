/* The requests of a partial restore to the backup and to nodes. See partial_internal.h. */
#include "import/partial_internal.h"

#include "backup/catalog.h"
#include "base/url.h"
#include "cluster/backups.h"
#include "codec/json.h"

int partial_ask_node(const struct partial_source *source, const char *node, const json_t *question,
                     json_t **answer, struct err *err)
{
    buf_auto struct buf path = BUF_INIT;
    buf_puts(&path, BACKUPS_PATH "/");
    url_put_encoded(&path, node);
    return import_ask(&source->cluster, "POST", path.data, question, answer, err);
}

int partial_query(const struct partial_source *source, const json_t *question, json_t **answer,
                  struct err *err)
{
    json_auto_t *states = NULL;
    const char *node = source->node;
    const json_t *state;
    size_t i;
    if (source->vault)
        return catalog_answer(&(struct catalog){.vault = source->vault}, question, answer, err);
    if (!node && import_ask(&source->cluster, "GET", BACKUPS_PATH, NULL, &states, err))
        return err->code == ERR_NOT_FOUND ? err_wrap(err, "this needs a node of release 0.7.0 or later")
                                          : err->code;
    json_array_foreach(json_at(states, "items"), i, state)
    {
        if (json_at(state, "target") && (!node || json_bool_at(state, "self")))
            node = json_str(state, "node");
    }
    if (!node)
        return err_set(err, ERR_UNAVAILABLE,
                       "no running node has a backup configured: specify a location with --backup");
    return partial_ask_node(source, node, question, answer, err);
}

int partial_read(const struct partial_options *o, const char *at, json_t **backup, struct err *err)
{
    json_auto_t *question = json_pack("{ss ss ss* ss* ss*}", "action", "objects", "namespace", o->namespace,
                                      "kind", o->kind, "name", o->name, "at", at);
    return partial_query(&o->source, question, backup, err);
}

int partial_get(const struct partial_source *source, const char *resource, const char *namespace,
                const char *name, json_t **out, struct err *err)
{
    buf_auto struct buf path = BUF_INIT;
    buf_puts(&path, *namespace ? "/api/v1/namespaces/" : "/api/v1");
    url_put_encoded(&path, namespace);
    buf_printf(&path, "/%s/", resource);
    url_put_encoded(&path, name);
    *out = NULL;
    int rc = *name ? import_ask(&source->cluster, "GET", path.data, NULL, out, err) : 0;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}
