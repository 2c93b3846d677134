/*
 * /katena/v1/trash: GET lists the volume trash of all nodes, and DELETE purges it (cluster/volume_trash.h).
 * ?namespace=, ?claim= and ?volume= select entries; a DELETE without a claim or volume needs ?all=true.
 * POST with ?namespace=, ?claim= and ?node= gives an existing claim the volume that it names, from that
 * node's trash.
 */
#include "http/http_internal.h"

#include "cluster/volume_trash.h"
#include "codec/json.h"

/* Rights in a namespace are not enough: an entry may be from an earlier namespace of the same name. */
static int authorize(struct api_exchange *x, const char *verb)
{
    return exchange_require(x, verb, "", "persistentvolumes");
}

static int read_filter(struct api_exchange *x, json_t *filter)
{
    static const char *const names[] = {"namespace", "claim", "volume"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const char *value = exchange_argument(x, names[i], NULL);
        if (value && (!*value || json_object_set_new(filter, names[i], json_string(value)) != 0))
            return err_set(&x->err, ERR_BAD_REQUEST, "the %s must be a name", names[i]);
    }
    if (json_at(filter, "claim") && !json_at(filter, "namespace"))
        return err_set(&x->err, ERR_BAD_REQUEST, "specify the namespace of the claim");
    return 0;
}

static int trash_list(struct api_exchange *x)
{
    json_auto_t *filter = json_object();
    if (authorize(x, "list") || read_filter(x, filter))
        return x->err.code;
    return exchange_reply(x, volume_trash_list(x->server, filter));
}

static int trash_purge(struct api_exchange *x)
{
    json_auto_t *filter = json_object();
    if (authorize(x, "delete") || authorize(x, "list") || read_filter(x, filter))
        return x->err.code;
    if (exchange_argument(x, "dryRun", NULL))
        return err_set(&x->err, ERR_BAD_REQUEST, "dryRun is not supported: GET lists the same entries");
    if (!json_at(filter, "claim") && !json_at(filter, "volume") &&
        strcmp(exchange_argument(x, "all", ""), "true") != 0)
        return err_set(&x->err, ERR_BAD_REQUEST, "specify a claim, a volume, or all=true");
    return exchange_reply(x, volume_trash_purge(x->server, filter));
}

static int trash_restore(struct api_exchange *x)
{
    json_auto_t *filter = json_object();
    json_auto_t *node = json_string(exchange_argument(x, "node", ""));
    if (authorize(x, "create") || authorize(x, "list") || read_filter(x, filter))
        return x->err.code;
    if (exchange_argument(x, "dryRun", NULL))
        return err_set(&x->err, ERR_BAD_REQUEST, "dryRun is not supported: GET lists the entries");
    if (!json_at(filter, "claim") || !json_string_length(node))
        return err_set(&x->err, ERR_BAD_REQUEST, "specify the claim, and the node that has its volume");
    return volume_trash_restore_claim(x->server, json_string_value(node), json_str(filter, "namespace"),
                                      json_str(filter, "claim"), &x->err)
               ?: exchange_success(x);
}

const struct api_endpoint http_trash_endpoints[] = {
    {"GET", "trash", "", trash_list, .flags = ENDPOINT_ON_THREAD},
    {"POST", "trash", "", trash_restore, .flags = ENDPOINT_ON_THREAD},
    {"DELETE", "trash", "", trash_purge, .flags = ENDPOINT_ON_THREAD},
    {0},
};
