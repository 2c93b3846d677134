/* See service.h. */
#include "backup/service_internal.h"

#include "backup/catalog.h"
#include "backup/request.h"
#include "backup/point.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "cluster/backups.h"
#include "codec/json.h"
#include "ledger/restored.h"
#include "pack/disk_reserve.h"

#define LOCK_WAIT_US 1000000
#define CLOCK_SKEW_S 10

int service_keep_going(void *request, struct err *err)
{
    struct service_request *r = request;
    const char *node = r->service->setup.node_name;
    if (r->service->stopping)
        return err_set(err, ERR_UNAVAILABLE, "node %s is stopping", node);
    if (r->destination && disk_reserve_lacking(r->destination, 0))
        return err_set(err, ERR_TOO_LARGE, "less than %d%% of the disk of %s on node %s would remain free",
                       DISK_RESERVE_SPARE_PERCENT, r->destination, node);
    return r->client.write(r->client.arg, "", 0, err);
}

int service_lock(struct service_request *r, const char *key, struct err *err)
{
    while (!keyed_mutex_try_lock(&r->service->claims, key, LOCK_WAIT_US))
        if (service_keep_going(r, err))
            return err->code;
    return 0;
}

static int no_backup(const struct backup_service *s, struct err *err)
{
    return err_set(err, ERR_NOT_FOUND, "node %s has no backup configured", s->setup.node_name);
}

static int open_backup(struct service_request *r, struct backup_options *options, struct err *err)
{
    struct backup_service *s = r->service;
    const json_t *source = json_at(r->question, "source");
    const char *node = json_str(r->question, "node") ?: s->setup.node_name;
    *options = *s->setup.options;
    if (source) {
#define TAKE(name, member) options->member = json_str(source, name);
        BACKUP_OPTIONS(TAKE)
    }
    if (repository_check_node(node, err) || backup_options_check(options, err))
        return err->code;
    if (!options->target)
        return no_backup(s, err);
    repository_open(&r->vault, options, node, &s->stopping);
    r->vault.on_access = service_keep_going;
    r->vault.on_access_arg = r;
    return 0;
}

static int write_to_claim(struct service_request *r, bool whole, json_t *answer, struct err *err)
{
    struct backup_service *s = r->service;
    mem_auto char *key = mem_printf("%s/%s", json_str_or_empty(r->question, "namespace"),
                                    json_str_or_empty(r->question, "claim"));
    if (service_lock(r, key, err))
        return err->code;
    int rc = whole ? service_restore_volume(r, answer, err) : service_restore_file(r, answer, err);
    keyed_mutex_unlock(&s->claims, key);
    return rc;
}

/* Times cannot be converted, because the backup does not record when the clock was set. */
static void warn_of_clock(const struct backup_service *s, json_t *answer)
{
    long long ahead_s = backup_ahead_us(s->backup) / 1000000;
    if (ahead_s > CLOCK_SKEW_S)
        json_object_set_new(
            answer, "warning",
            json_sprintf("the clock of node %s was set back, and its backup is %lld seconds ahead: "
                         "--at may select an older state than you mean",
                         s->setup.node_name, ahead_s));
}

static int read_backup(struct service_request *r, const char *action, json_t **answer, struct err *err)
{
    struct backup_service *s = r->service;
    if (!strcmp(action, "volume") || !strcmp(action, "file")) {
        *answer = json_object();
        return write_to_claim(r, !strcmp(action, "volume"), *answer, err);
    }
    bool selects = s->backup && (!strcmp(action, "list") || !strcmp(action, "objects"));
    if (selects)
        backup_flush(s->backup, &(struct err){0}); /* a target that is full can still be read */
    int rc = catalog_answer(&(struct catalog){&r->vault, s->setup.server}, r->question, answer, err);
    if (!rc && selects && json_at(r->question, "at"))
        warn_of_clock(s, *answer);
    return rc;
}

/* The target may have been unplugged, emptied or replaced since the last round. */
static void check_target(struct service_request *r, json_t *state)
{
    json_auto_t *restored = NULL, *point = NULL;
    struct backup_options options;
    struct err err;
    int rc = open_backup(r, &options, &err);
    if (!rc) {
        rc = restored_load(&restored, r->service->setup.data_dir, &err)
                 ?: point_load_restored(&r->vault, INT64_MAX, restored, &point, &(int64_t){0}, &err);
        repository_close(&r->vault);
    }
    if (!rc && !point && json_object_del(state, "lastCopy") == 0)
        rc = err_set(&err, ERR_GONE, "%s has no restore point any more", options.target);
    if (rc)
        json_object_set_new(state, "unusable", catalog_text(err.message));
    json_t *volumes = json_array_ensure(state, "volumes"), *copy;
    const char *name;
    json_object_foreach(json_at(point, "volumes"), name, copy)
        json_array_append_new(volumes, json_string(name));
}

static int act(struct service_request *r, json_t **answer, struct err *err)
{
    struct backup_service *s = r->service;
    const char *action = json_str_or_empty(r->question, "action");
    struct backup_options options;
    if (!strcmp(action, "state")) {
        *answer = s->backup ? backup_state(s->backup) : json_object();
        json_object_set_new(*answer, "hasVolumes", json_boolean(s->has_volumes));
        if (s->backup && json_bool_at(r->question, "check"))
            check_target(r, *answer);
        return 0;
    }
    if (!strcmp(action, "now")) {
        *answer = json_pack("{sb}", "upToDate", true);
        return s->backup ? backup_now(s->setup.data_dir, service_keep_going, r, NULL, err)
                         : no_backup(s, err);
    }
    if (open_backup(r, &options, err))
        return err->code;
    int rc = read_backup(r, action, answer, err);
    repository_close(&r->vault);
    return rc;
}

static int serve(void *service, const json_t *question, struct sink client, struct err *err)
{
    struct service_request r = {.service = service, .question = question, .client = client};
    json_t *answer = NULL;
    int rc = (r.service->agent ? service_agent_act : act)(&r, &answer, err)
                 ?: peer_rpc_write_json(client, answer, err);
    json_decref(answer);
    free(r.destination);
    mem_trim();
    return rc;
}

struct backup_service *backup_service_start(const struct backup_setup *setup, struct backup *backup,
                                            bool has_volumes, const char *storage_path)
{
    struct backup_service *s = mem_alloc(sizeof(*s));
    *s = (struct backup_service){
        .setup = *setup, .backup = backup, .has_volumes = has_volumes, .storage_path = storage_path};
    keyed_mutex_init(&s->claims);
    s->agent = setup->server ? NULL : service_agent_start(s);
    peer_rpc_serve(setup->rpc, BACKUPS_SERVICE, serve, s);
    return s;
}

void backup_service_stop(struct backup_service *s)
{
    if (!s)
        return;
    s->stopping = true;
    if (s->agent)
        service_agent_interrupt(s->agent);
    peer_rpc_withdraw(s->setup.rpc, BACKUPS_SERVICE);
    if (s->agent)
        service_agent_free(s->agent);
    keyed_mutex_destroy(&s->claims);
    free(s);
}
