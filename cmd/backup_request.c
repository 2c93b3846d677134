/* Turns the command line of `katena backup list` or of a partial restore into a request. See backup.h. */
#include "backup.h"
#include "progress.h"
#include "settings.h"

#include "base/mem.h"
#include "cluster/backups.h"
#include "codec/json.h"

#include <signal.h>

#define ASK_TIMEOUT_S 120L

/* Nodes limit how long a backup may stall, so the size of a volume needs no limit here. */
static int ask(void *remote, const char *method, const char *path, const json_t *body, json_t **out,
               struct err *err)
{
    bool reads_backup = !strncmp(path, BACKUPS_PATH, strlen(BACKUPS_PATH));
    if (reads_backup && json_str(body, "claim"))
        progress_show("Reading the data for the claim %s", json_str(body, "claim"));
    else if (reads_backup)
        progress_show("Reading the backup");
    else
        progress_show("%s %.*s", method, (int)strcspn(path, "?"), path);
    return remote_ask(remote, method, path, body, reads_backup ? 0 : ASK_TIMEOUT_S, out, err);
}

static int connect_cluster(struct backup_request *r, const json_t *settings, struct err *err)
{
    const char *named = settings_last(settings, "kubeconfig");
    mem_auto char *kubeconfig = named ? settings_path(named) : NULL, *found = remote_kubeconfig(kubeconfig);
    const struct remote_options where = {.data_dir = found ? settings_from_command_line(settings, "data-dir")
                                                           : settings_last(settings, "data-dir"),
                                         .kubeconfig = kubeconfig};
    signal(SIGPIPE, SIG_IGN);
    if (remote_open_options(&r->remote, &where, err))
        return err->code;
    r->options.source.cluster = (struct import_api){ask, &r->remote};
    return 0;
}

static int select_object(struct backup_request *r, const char *object, struct err *err)
{
    struct partial_options *o = &r->options;
    const char *slash = strchr(object, '/');
    if (!slash || slash == object || !slash[1])
        return err_set(err, ERR_INVALID,
                       "name an object as KIND/NAME, such as pvc/data, or a namespace with -n");
    r->kind = mem_strndup(object, (size_t)(slash - object));
    if (!strcasecmp(r->kind, "ns") || !strcasecmp(r->kind, "namespace") ||
        !strcasecmp(r->kind, "namespaces")) {
        o->namespace = slash + 1;
    } else {
        o->kind = r->kind;
        o->name = slash + 1;
    }
    return 0;
}

static json_t *options_of_target(const json_t *settings)
{
    json_t *options = json_object();
#define COPY(name, member) json_object_set_new(options, name, json_string(settings_last(settings, name)));
    BACKUP_OPTIONS(COPY)
    return options;
}

int backup_request_open(struct backup_request *r, const json_t *settings, struct repository *vault,
                        bool connects, struct err *err)
{
    const char *object = settings_last(settings, BACKUP_OBJECT);
    struct partial_options *o = &r->options;
    int64_t at_us;
    *r = (struct backup_request){.options = {.namespace = settings_last(settings, "namespace"),
                                             .at_typed = settings_last(settings, "at"),
                                             .file = settings_last(settings, "file")}};
    o->source = (struct partial_source){.vault = vault,
                                        .vault_options = vault ? options_of_target(settings) : NULL,
                                        .node = settings_from_command_line(settings, "node-name")};
    if (backup_parse_time(settings, &at_us, err) || (object && select_object(r, object, err)) ||
        (connects && connect_cluster(r, settings, err)))
        return err->code;
    if (o->at_typed) {
        timefmt_micro(r->at, at_us);
        o->at = r->at;
    }
    if (object)
        o->namespace = remote_namespace(&r->remote, o->namespace);
    return 0;
}

void backup_request_close(struct backup_request *r)
{
    remote_close(&r->remote);
    json_decref(r->options.source.vault_options);
    free(r->kind);
}
