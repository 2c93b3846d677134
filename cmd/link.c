/* katena link: sets up links between clusters, and shows their anchors. */
#include "commands.h"
#include "output.h"
#include "subcommand.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

const struct help link_help = {
    .name = "link",
    .summary = "Link this cluster with another one",
    .description = "Link this cluster with another one. Each records the other's final blocks (anchors), and "
                   "may subscribe to its exports.",
    .usage =
        HELP_LIST({"identity", "Print this cluster's identity. It is public, and grants no access."},
                  {"add NAME --identity IDENTITY [--url URL]",
                   "Create a ClusterLink, and print the command for the other cluster."},
                  {"anchors NAME", "List the anchors that this cluster holds of the other one."},
                  {"accept NAME --identity IDENTITY", "Accept the other cluster's history after a restore, a "
                                                      "reset or a rollback. Earlier anchors are kept."}),
    .options =
        HELP_LIST({"--identity IDENTITY", "What `katena link identity` prints in the other cluster."},
                  {"--url URL", "The other cluster's API server, such as https://office.example:6443. One "
                                "side needs it, and so does a subscriber."},
                  {"--anchor-interval DURATION", "The time between two anchors (default: 1h)."},
                  {"--poll-interval DURATION", "How often to contact the other cluster (default: 30s)."},
                  HELP_JSON, HELP_CONNECTION),
    .notes = "List and delete links with kubectl get clusterlinks and kubectl delete clusterlink NAME.",
};

#define OBJECTS "/apis/katena.io/v1alpha1/clusterlinks"
#define TIMEOUT_S 60

struct arguments {
    struct remote_options remote;
    json_t *spec; /* what the options set */
};

static int take(void *arguments, int option)
{
    const char *field = option == 'I'   ? "identity"
                        : option == 'U' ? "url"
                        : option == 'A' ? "anchorInterval"
                                        : "pollInterval";
    json_object_set_new(((struct arguments *)arguments)->spec, field, output_string(optarg));
    return -1;
}

static int check(const struct arguments *a, const char *name, bool named, bool writes, struct err *err)
{
    if (named != (name && *name))
        return err_set(err, ERR_INVALID,
                       named ? "specify the name of the link" : "this command takes no name");
    if (writes && !json_at(a->spec, "identity"))
        return err_set(err, ERR_INVALID,
                       "specify --identity, as `katena link identity` prints it in the other cluster");
    if (!writes && json_object_size(a->spec))
        return err_set(err, ERR_INVALID, "these options are for `katena link add` and `katena link accept`");
    return 0;
}

static int ask_identity(struct remote *remote, json_t **out, struct err *err)
{
    json_auto_t *empty = json_object();
    int rc = remote_ask(remote, "POST", "/katena/v1/links/identity", empty, TIMEOUT_S, out, err);
    return rc == ERR_NOT_FOUND ? err_wrap(err, "this node runs a release without cluster links") : rc;
}

static int show_identity(struct remote *remote, const void *arguments, const char *name, struct err *err)
{
    json_auto_t *own = NULL;
    int rc = check(arguments, name, false, false, err) ?: ask_identity(remote, &own, err);
    if (!rc)
        output_result(json_incref(own), "%s", json_str_or_empty(own, "identity"));
    return rc;
}

static int add_link(struct remote *remote, const void *arguments, const char *name, struct err *err)
{
    const struct arguments *a = arguments;
    json_auto_t *own = NULL;
    if (check(a, name, true, true, err) || ask_identity(remote, &own, err))
        return err->code;
    json_auto_t *link = json_pack("{ss ss s{so} sO}", "apiVersion", "katena.io/v1alpha1", "kind",
                                  "ClusterLink", "metadata", "name", output_string(name), "spec", a->spec);
    int rc = remote_ask(remote, "POST", OBJECTS, link, TIMEOUT_S, NULL, err);
    if (!rc)
        output_result(json_incref(own),
                      "Created the ClusterLink %s. If the other cluster has no link to this one yet, run "
                      "there:\n\n  katena link add NAME --identity %s%s",
                      name, json_str_or_empty(own, "identity"),
                      json_at(a->spec, "url") ? "" : " --url https://HOST:6443");
    return rc;
}

static int accept_history(struct remote *remote, const void *arguments, const char *name, struct err *err)
{
    const struct arguments *a = arguments;
    json_auto_t *link = NULL;
    mem_auto char *segment = remote_segment(name ?: "");
    mem_auto char *path = mem_printf(OBJECTS "/%s", segment);
    if (check(a, name, true, true, err) || remote_ask(remote, "GET", path, NULL, TIMEOUT_S, &link, err))
        return err->code;
    json_t *spec = json_at(link, "spec");
    json_object_update(spec, a->spec);
    json_set_int(spec, "series", json_int_or(0, spec, "series") + 1);
    json_object_del(json_at(link, "metadata"), "resourceVersion"); /* the status changes at any time */
    int rc = remote_ask(remote, "PUT", path, link, TIMEOUT_S, NULL, err);
    if (!rc)
        output_result(json_incref(spec),
                      "Accepted the present history of %s. Subscriptions now follow its exports, even if "
                      "those are older.",
                      name);
    return rc;
}

static void print_anchors(const json_t *all)
{
    output_colored(COLOR_BOLD, "%-8s  %-12s  %-10s  %-20s  %s\n", "SERIES", "CHAIN", "HEIGHT", "RECORDED",
                   "BLOCK");
    for (size_t i = json_array_size(all); i-- > 0;) {
        const json_t *series = json_array_get(all, i), *anchors = json_at(series, "anchors");
        for (size_t k = 0; k < json_array_size(anchors); k++) {
            const json_t *anchor = json_array_get(anchors, k);
            printf("%-8s  %.12s  %-10lld  %.19sZ  %s\n", i ? "earlier" : "current",
                   json_str_or_empty(series, "chain"), (long long)json_int_or(0, anchor, "height"),
                   json_str_or_empty(anchor, "recorded"), json_str_or_empty(anchor, "hash"));
        }
    }
}

static int list_anchors(struct remote *remote, const void *arguments, const char *name, struct err *err)
{
    json_auto_t *holdings = NULL;
    buf_auto struct buf path = BUF_INIT;
    buf_puts(&path, "/katena/v1/links/anchors");
    https_url_add(&path, "link", name ?: "");
    if (check(arguments, name, true, false, err) ||
        remote_ask(remote, "GET", path.data, NULL, TIMEOUT_S, &holdings, err))
        return err->code;
    if (output_is_json())
        output_json(holdings);
    else
        print_anchors(json_at(holdings, "series"));
    return 0;
}

int cmd_link(int argc, char **argv)
{
    static const struct option table[] = {{"identity", required_argument, NULL, 'I'},
                                          {"url", required_argument, NULL, 'U'},
                                          {"anchor-interval", required_argument, NULL, 'A'},
                                          {"poll-interval", required_argument, NULL, 'P'},
                                          {0}};
    static const struct subcommands all = {.options = {&link_help, "", table, take},
                                           .words_max = 1,
                                           .list = {{"identity", show_identity},
                                                    {"add", add_link},
                                                    {"anchors", list_anchors},
                                                    {"accept", accept_history}}};
    json_auto_t *spec = json_object();
    struct arguments a = {.spec = spec};
    return subcommand_run(&all, &a.remote, &a, argc, argv);
}
