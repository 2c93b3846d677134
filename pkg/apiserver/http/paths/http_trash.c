/* See http_trash.h. */
#include "http/paths/http_trash.h"

#include "cluster/volume_trash.h"
#include "codec/json.h"

/* Rights in a namespace are not enough: an entry may be from an earlier namespace of the same name. */
static int authorize(struct http_request *request, const char *verb)
{
    struct api_user user = api_identity_user(request->who);
    const struct rbac_attributes volumes = {.verb = verb,
                                            .group = "",
                                            .resource = "persistentvolumes",
                                            .subresource = "",
                                            .namespace = "",
                                            .name = ""};
    return api_authorize(request->http->server, &user, &volumes, &request->err);
}

static int read_filter(struct http_request *request, json_t *filter)
{
    static const char *const names[] = {"namespace", "claim", "volume"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const char *value = http_argument(request, names[i]);
        if (value && (!*value || json_object_set_new(filter, names[i], json_string(value)) != 0))
            return err_set(&request->err, ERR_BAD_REQUEST, "the %s must be a name", names[i]);
    }
    if (json_at(filter, "claim") && !json_at(filter, "namespace"))
        return err_set(&request->err, ERR_BAD_REQUEST, "specify the namespace of the claim");
    return 0;
}

int http_trash_list(struct http_work *work)
{
    struct http_request *request = work->request;
    json_auto_t *filter = json_object();
    if (authorize(request, "list") || read_filter(request, filter))
        return request->err.code;
    json_auto_t *result = volume_trash_list(request->http->server, filter);
    json_dump_buf(&work->body, result);
    return 0;
}

int http_trash_purge(struct http_work *work)
{
    struct http_request *request = work->request;
    json_auto_t *filter = json_object();
    if (authorize(request, "delete") || authorize(request, "list") || read_filter(request, filter))
        return request->err.code;
    if (http_argument(request, "dryRun"))
        return err_set(&request->err, ERR_BAD_REQUEST, "dryRun is not supported: GET lists the same entries");
    if (!json_at(filter, "claim") && !json_at(filter, "volume") &&
        strcmp(http_argument(request, "all") ?: "", "true") != 0)
        return err_set(&request->err, ERR_BAD_REQUEST, "specify a claim, a volume, or all=true");
    json_auto_t *result = volume_trash_purge(request->http->server, filter);
    json_dump_buf(&work->body, result);
    return 0;
}
