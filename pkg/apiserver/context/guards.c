/* See guards.h. */
#include "context/guards.h"

#include "base/mem.h"
#include "ledger/versions.h"
#include "object/custom/crd.h"

void guards_begin(struct api_call *call)
{
    const struct api_request *request = call->request;
    bool reads = request->verb == API_GET || request->verb == API_LIST || request->verb == API_WATCH;
    call->guards.count = !request->in_process && (!reads || request->connect);
    call->guards.since = ledger_placings(call->server->ledger);
}

/* The first one that is displaced is waited for. */
static bool is_in_place(void *arg, const void *key, size_t key_len)
{
    struct api_call *call = arg;
    bool displaced = ledger_displaces(call->server->ledger, key, key_len, call->guards.since);
    if (displaced && !call->guards.displaced.len)
        buf_append(&call->guards.displaced, key, key_len);
    return !displaced;
}

static bool is_calm(const struct api_call *call)
{
    return !ledger_may_displace(call->server->ledger, call->guards.since);
}

void guards_note(struct api_call *call, const struct resource_key *key)
{
    if (!call->guards.count || is_calm(call) || call->guards.displaced.len)
        return;
    buf_auto struct buf bytes = BUF_INIT;
    if (key->resource)
        key_encode(&bytes, key);
    else
        buf_append(&bytes, key->group, strlen(key->group) + 1);
    is_in_place(call, bytes.data, bytes.len);
}

/* Rights only add up: one grant that is in place is enough. */
int guards_check_right(struct api_call *call, const struct rbac_attributes *attributes)
{
    const struct api_user *user = &call->request->user;
    if (call->request->in_process || is_calm(call))
        return 0;
    struct rbac_attributes a = *attributes;
    a.user = user->name;
    a.groups = user->groups;
    a.group_count = user->group_count;
    struct rbac_policy *policy = ledger_policy(call->server->ledger);
    bool sure = rbac_allows_by(policy, &a, is_in_place, call);
    rbac_policy_release(policy);
    if (!sure)
        return call_merging(call);
    buf_clear(&call->guards.displaced);
    return 0;
}

static bool is_made_of_stored(struct api_call *call, const struct crd *crd, const struct resource_key *key)
{
    struct state_object state;
    unsigned char hash[CRD_HASH_SIZE];
    if (ledger_store_ops(call->server->ledger)->get(call_snapshot(call), key, &state, NULL))
        return false;
    json_auto_t *definition = object_parse(call->server, &state, NULL);
    crd_hash(hash, definition, crd->established);
    return !memcmp(hash, crd->hash, sizeof(hash));
}

int guards_check_definition(struct api_call *call)
{
    if (!call->kind->custom || !call->guards.count)
        return 0;
    const struct crd *crd = call->kind->custom->crd;
    struct resource_key key = {CRD_GROUP, CRD_RESOURCE, "", crd->name};
    guards_note(call, &key);
    if (call->guards.displaced.len)
        return call_merging(call);
    /* Kinds follow a definition that has come back only when the switch is told. */
    bool doubtful =
        call->request->guards_until_us || (!is_calm(call) && ledger_whole_rv(call->server->ledger, &key));
    return doubtful && !is_made_of_stored(call, crd, &key) ? call_merging(call) : 0;
}

bool guards_kind_is_displaced(struct api_server *server, const char *group, const char *resource)
{
    mem_auto char *name = mem_printf("%s.%s", resource, group);
    buf_auto struct buf key = BUF_INIT;
    key_encode(&key, &(struct resource_key){CRD_GROUP, CRD_RESOURCE, "", name});
    return ledger_displaces(server->ledger, key.data, key.len, ledger_placings(server->ledger));
}

int guards_explain(struct api_call *call, int rc)
{
    const struct api_request *request = call->request;
    const struct schema_kind *kind = call->kind;
    const char *name = call->name ? call->name : request->name;
    if ((rc == ERR_NOT_FOUND || rc == ERR_EXISTS) && *name)
        guards_note(call, &(struct resource_key){kind->group, kind->plural,
                                                 kind->namespaced ? request->namespace : "", name});
    if (!call->guards.displaced.len)
        return rc;
    json_decref(call->refusal);
    json_decref(call->causes);
    call->refusal = call->causes = NULL;
    call->subject.kind = NULL;
    return call_merging(call);
}
