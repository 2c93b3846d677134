/* See rotation.h. No request returns new credentials, since a thief could send it too. The command reads them
 * from the data directory, where the node writes them. */
#include "rotation.h"

#include "output.h"
#include "progress.h"
#include "settings.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <string.h>
#include <unistd.h>

#define ASK_TIMEOUT_S 60L
#define STATUS_TIMEOUT_S 10L
#define POLL_US 300000

static int get_status(struct remote *remote, json_t **status, struct err *err)
{
    return remote_ask(remote, "GET", "/katena/v1/status", NULL, STATUS_TIMEOUT_S, status, err);
}

/* Where the node on this machine would have its kubeconfig. */
static char *local_kubeconfig(const struct remote *remote, const struct remote_options *options)
{
    mem_auto char *dir = remote_data_dir(remote, options);
    return mem_printf("%s/kubeconfig", dir);
}

/* Replaces remote if the kubeconfig at path works, and is of the cluster with this chain. */
static int reconnect(struct remote *remote, const char *path, const json_t *chain, json_t **status,
                     struct err *err)
{
    struct remote next;
    int rc = remote_open(&next, path, true, err);
    if (rc)
        return rc;
    rc = get_status(&next, status, err);
    if (!rc && !json_equal(json_at(*status, "chain"), chain))
        rc = err_set(err, ERR_CONFLICT, "%s belongs to another cluster", path);
    remote_close(rc ? &next : remote);
    if (!rc)
        *remote = next;
    return rc;
}

struct wait {
    const char *kubeconfig; /* NULL: the old credentials stay valid */
    const json_t *chain;
    int64_t generation, until_us;
};

/* The node restarts meanwhile, so errors count only at the end. */
static int wait_until_complete(struct remote *remote, const struct wait *wait, json_t **result,
                               struct err *err)
{
    for (bool seen = false;; usleep(POLL_US)) {
        json_auto_t *status = NULL;
        struct err why;
        int rc = wait->kubeconfig ? reconnect(remote, wait->kubeconfig, wait->chain, &status, &why)
                                  : get_status(remote, &status, &why);
        json_t *rotation = json_at(status, "keyRotation");
        bool known = !rc && json_int_or(0, rotation, "generation") >= wait->generation;
        if (known && json_bool_at(rotation, "complete")) {
            *result = json_incref(rotation);
            return 0;
        }
        const char *step = json_str_or_empty(rotation, "step");
        bool timed_out = clock_mono_us() > wait->until_us;
        if (!rc && !known && (seen || timed_out))
            return err_set(err, ERR_CONFLICT,
                           "the keys are not replaced: a partition has undone the request, or kept it from "
                           "this node. Repeat the command");
        seen |= known;
        if (timed_out)
            return err_set(
                err, ERR_TIMEOUT,
                "the rotation is not complete yet, and continues by itself unless a partition undoes the "
                "request; see `katena node list` and the nodes' logs. Last state: %s",
                rc ? why.message : step);
        progress_show("Replacing the cluster's keys: %s", rc ? "the node restarts" : step);
    }
}

static bool is_listed(const json_t *names, const json_t *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_equal(json_array_get(names, i), name))
            return true;
    return false;
}

/* Until its removal is final, a stolen node can request a rotation of its own, or create the keys. */
static int add_members(struct remote *remote, const json_t *request, json_t *result, struct err *err)
{
    json_auto_t *list = NULL;
    const json_t *member;
    bool knows_issuer = false, kept_node = false;
    size_t i;
    int rc = remote_ask(remote, "GET", "/katena/v1/nodes", NULL, ASK_TIMEOUT_S, &list, err);
    json_array_foreach(json_at(list, "items"), i, member)
    {
        json_t *name = json_at(member, "name");
        knows_issuer |= json_equal(json_at(member, "key"), json_at(result, "issuer"));
        kept_node |= is_listed(json_at(request, "nodes"), name);
        json_array_append(json_array_ensure(result, "members"), name);
        if (!json_bool_at(member, "live"))
            json_array_append(json_array_ensure(result, "unreachable"), name);
    }
    json_array_foreach(json_at(list, "agents"), i, member)
    {
        json_array_append(json_array_ensure(result, "agents"), json_at(member, "name"));
    }
    if (rc || !json_bool_at(request, "compromised") ||
        (knows_issuer && !kept_node && json_bool_at(result, "compromised")))
        return rc;
    return err_set(
        err, ERR_CONFLICT,
        "another request has interfered, and the new keys may be compromised too. Check `katena node "
        "list`, remove what does not belong there, and run: katena certificate rotate-ca --compromised");
}

static int begin_rotation(struct remote *remote, const json_t *request, json_t **out, struct err *err)
{
    static const char path[] = "/katena/v1/nodes?action=rotate-ca";
    json_auto_t *without_time = json_deep_copy(request);
    int rc = remote_ask(remote, "POST", path, request, ASK_TIMEOUT_S, out, err);
    /* Releases before 0.11.0 refuse the time of the theft, and void no locks. */
    if (rc == ERR_BAD_REQUEST && !json_object_del(without_time, "sinceMicros"))
        rc = remote_ask(remote, "POST", path, without_time, ASK_TIMEOUT_S, out, err);
    if (rc && strstr(err->message, "does not allow this method"))
        return err_set(err, rc, "this needs katena 0.9.0 or later on all nodes, and `katena upgrade finish`");
    return rc;
}

int rotation_run(struct remote *remote, const struct remote_options *options, const json_t *request,
                 int64_t timeout_us, json_t **result, struct err *err)
{
    mem_auto char *path = local_kubeconfig(remote, options);
    json_auto_t *status = NULL, *local = NULL, *begun = NULL;
    int rc = get_status(remote, &status, err);
    if (rc)
        return rc;
    struct wait wait = {
        .kubeconfig = path, .chain = json_at(status, "chain"), .until_us = clock_mono_us() + timeout_us};
    struct remote probe = {.https = NULL};
    if (reconnect(&probe, path, wait.chain, &local, err))
        wait.kubeconfig = NULL;
    remote_close(&probe);
    bool locks_out = json_bool_at(request, "compromised") ||
                     json_int_or(INT64_MAX, request, "overlapSeconds") <= timeout_us / 1000000;
    if (locks_out && (!wait.kubeconfig || is_listed(json_at(request, "nodes"), json_at(local, "node"))))
        return err_set(
            err, ERR_INVALID,
            "this invalidates your kubeconfig, and only nodes get a new one: run the command as root on "
            "a node that stays, with --data-dir if that is not the default");
    rc = begin_rotation(remote, request, &begun, err);
    wait.generation = json_int_or(0, begun, "generation");
    rc = rc ?: wait_until_complete(remote, &wait, result, err);
    progress_end();
    if (!rc && wait.kubeconfig)
        json_object_set_new(*result, "kubeconfig", output_string(path));
    return rc ?: add_members(remote, request, *result, err);
}

static void print_names(const char *title, const json_t *names)
{
    size_t count = json_array_size(names);
    for (size_t i = 0; i < count; i++)
        printf("%s%s%s", i ? ", " : title, json_or_empty_(json_array_get(names, i)),
               i + 1 == count ? "\n" : "");
}

void rotation_print(const json_t *result)
{
    const char *end = json_str(result, "overlapEnd"), *kubeconfig = json_str(result, "kubeconfig");
    const json_t *warnings = json_at(result, "warnings");
    if (output_is_json()) {
        output_json(result);
        return;
    }
    printf("The CA, the service account key and the encryption key are replaced (generation %lld).\n",
           (long long)json_int_or(0, result, "generation"));
    printf("Old certificates and tokens are %s%s.\n", end ? "accepted until " : "refused", end ?: "");
    print_names("Removed: ", json_at(result, "nodes"));
    print_names("Members that get the new keys: ", json_at(result, "members"));
    print_names("Unreachable, and may use the old keys until they reconnect: ",
                json_at(result, "unreachable"));
    print_names("Agents that get new certificates: ", json_at(result, "agents"));
    if (json_at(result, "agents") && json_bool_at(result, "compromised"))
        puts("Remove any agent that is not yours: katena node remove NAME --compromised");
    if (kubeconfig)
        printf("New kubeconfig: %s\n", kubeconfig);
    puts("For other machines, run on a node: katena kubeconfig --remote");
    bool keeps_old_key = false;
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const char *warning = json_or_empty_(json_array_get(warnings, i));
        fprintf(stderr, "Warning: %s\n", warning);
        keeps_old_key |= !strstr(warning, "cannot be deleted");
    }
    if (keeps_old_key)
        fputs("When all nodes are reachable, run: katena node rotate-sealing-key\n", stderr);
}

void rotation_print_progress(struct remote *remote)
{
    json_auto_t *status = NULL;
    struct err err;
    if (get_status(remote, &status, &err) || !json_is_false(json_at(status, "keyRotation", "complete")))
        return;
    fflush(stdout);
    fprintf(stderr, "\nThe cluster's keys are being replaced: %s.\n",
            json_str_or_empty(status, "keyRotation", "step"));
}

/* ---- rotate-ca ---- */

enum { OPT_OVERLAP = 256, OPT_COMPROMISED, OPT_TIMEOUT };

const struct option rotate_ca_options[] = {
    {"overlap", required_argument, NULL, OPT_OVERLAP},
    {"compromised", no_argument, NULL, OPT_COMPROMISED},
    {"timeout", required_argument, NULL, OPT_TIMEOUT},
    {0},
};

int rotate_ca_take_option(void *arguments, int option)
{
    struct certificate_arguments *a = arguments;
    int64_t *duration_us = option == OPT_OVERLAP ? &a->overlap_us : &a->timeout_us;
    a->compromised |= option == OPT_COMPROMISED;
    if (option == OPT_COMPROMISED || (timefmt_duration(optarg, duration_us) && *duration_us >= 0))
        return -1;
    output_error("--%s takes a duration such as 5m or 48h, not \"%s\"",
                 option == OPT_OVERLAP ? "overlap" : "timeout", optarg);
    return 2;
}

int rotate_ca(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    const struct certificate_arguments *a = arguments;
    json_auto_t *request = json_pack("{sb}", "compromised", a->compromised), *result = NULL;
    if (word)
        return err_set(err, ERR_INVALID, "rotate-ca applies to all nodes, and takes no argument");
    if (a->overlap_us >= 0)
        json_set_int(request, "overlapSeconds", a->overlap_us / 1000000);
    int rc = rotation_run(remote, &a->remote, request, a->timeout_us, &result, err);
    if (!rc)
        rotation_print(result);
    return rc;
}
