/*
 * Copies the record of a Helm revision that lost a merge. Its values may exist nowhere else, and so may a
 * password that its chart generated. The record is copied within its namespace and kind, so that the same
 * users may read it. The copy has the name of another release and none of Helm's labels: `helm get
 * --revision` finds it, and no list or history shows it.
 */
#include "merge/release/release_internal.h"

#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "request/local.h"

#define RELEASE_PREFIX "katena-lost-"
#define NAME_DIGITS 12

static const struct client_resource conflicts = {"katena.io", "v1alpha1", "conflicts"};

static char *release_name(const struct release_unit *unit)
{
    char digits[NAME_DIGITS + 1];
    hex_encode(digits, unit->first_id, NAME_DIGITS / 2);
    return mem_printf(RELEASE_PREFIX "%s", digits);
}

static char *copy_name(const struct release_unit *unit)
{
    mem_auto char *release = release_name(unit);
    return mem_printf(HELM_RECORD_PREFIX "%s.v1", release);
}

static bool is_configmap(const struct release_unit *unit)
{
    return !strcmp(json_str_or_empty(unit->record, "kind"), "ConfigMap");
}

/* A switch may be waiting for this thread. */
static int request_in(struct api_server *server, const struct release_unit *unit,
                      struct client_request request, json_t **out, struct err *err)
{
    static const char *const groups[] = {"system:masters"};
    struct client *client = api_local_client(server, ORPHAN_API_SERVER, groups, 1);
    request.namespace = unit->namespace;
    request.in_switch = CLIENT_GO_ON;
    int rc = client_do(client, &request, out, err);
    api_local_client_free(client);
    return rc;
}

static int only_temporary(int rc, struct err *err)
{
    if (orphan_is_temporary(rc))
        return rc;
    err_clear(err);
    return 0;
}

int release_copy_create(struct api_server *server, struct release_unit *unit, struct err *err)
{
    json_t *data = json_at(unit->record, "data", "release");
    if (!data)
        return 0;
    mem_auto char *name = copy_name(unit);
    json_auto_t *copy = json_pack("{s{ss} s{sO}}", "metadata", "name", name, "data", "release", data);
    const struct client_request request = {
        .verb = CLIENT_CREATE, .resource = is_configmap(unit) ? kube_configmaps : kube_secrets, .body = copy};
    int rc = request_in(server, unit, request, NULL, err);
    unit->copied = !rc || rc == ERR_EXISTS;
    if (!unit->copied && !orphan_is_temporary(rc))
        log_warn("replay", "the lost revision of Helm release %s/%s is not kept: %.*s", unit->namespace,
                 unit->release, orphan_reason_summary_len(err->message), err->message);
    return only_temporary(rc, err);
}

char *release_copy_command(const struct release_unit *unit)
{
    mem_auto char *release = release_name(unit);
    return mem_printf("%shelm get values %s --revision 1 -n %s -o yaml",
                      is_configmap(unit) ? "HELM_DRIVER=configmap " : "", release, unit->namespace);
}

int release_copy_attach(struct api_server *server, const struct release_unit *unit, const char *conflict,
                        struct err *err)
{
    json_auto_t *owner = NULL;
    const struct client_request get = {.verb = CLIENT_GET, .resource = conflicts, .name = conflict};
    int rc = request_in(server, unit, get, &owner, err);
    if (rc)
        return only_temporary(rc, err);
    mem_auto char *name = copy_name(unit);
    json_auto_t *patch =
        json_pack("{s{s[{ss ss ss ss}]}}", "metadata", "ownerReferences", "apiVersion", "katena.io/v1alpha1",
                  "kind", "Conflict", "name", conflict, "uid", kube_uid(owner));
    const struct client_request request = {.verb = CLIENT_PATCH,
                                           .resource = is_configmap(unit) ? kube_configmaps : kube_secrets,
                                           .name = name,
                                           .body = patch,
                                           .patch = CLIENT_PATCH_MERGE};
    return only_temporary(request_in(server, unit, request, NULL, err), err);
}
