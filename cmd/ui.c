/* katena ui: a link that signs the user of a kubeconfig in to the page. */
#include "commands.h"
#include "output.h"
#include "settings.h"
#include "subcommand.h"

#include "base/mem.h"
#include "codec/json.h"
#include "sessions/sessions.h"
#include "pki/remote_kubeconfig.h"

#include <stdio.h>

#define TIMEOUT_S 30
#define VIP_TIMEOUT_S 5

const struct help ui_help = {
    .name = "ui",
    .summary = "Print a sign-in link for the dashboard",
    .description = "Print a one-time sign-in link for the dashboard. Whoever opens it first is signed in "
                   "with your permissions.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options = HELP_LIST(HELP_JSON, HELP_CONNECTION),
};

static int ask_for_link(struct remote *remote, long timeout_s, json_t **link, struct err *err)
{
    json_auto_t *nothing = json_object();
    return remote_ask(remote, "POST", "/katena/v1/ui/link", nothing, timeout_s, link, err);
}

/* A link works only at the node that has made it, so the holder of the virtual IP is asked. Returns the URL
 * of that server; NULL: there is none, or it does not answer. */
static char *ask_at_vip(const struct remote_options *where, json_t **link)
{
    const char *data_dir = where->data_dir ?: settings_data_dir();
    mem_auto char *path = mem_printf("%s/kubeconfig", data_dir), *vip = remote_servers_vip(data_dir);
    struct remote remote;
    struct err err;
    if (!vip || remote_open_at(&remote, path, vip, &err))
        return NULL;
    int rc = ask_for_link(&remote, VIP_TIMEOUT_S, link, &err);
    remote_close(&remote);
    return rc ? NULL : mem_strdup(vip);
}

static int print_link(struct remote *remote, const struct remote_options *where, struct err *err)
{
    static const char loopback[] = "https://127.0.0.1:";
    bool local = !strncmp(remote->config.server, loopback, strlen(loopback));
    json_auto_t *link = NULL;
    mem_auto char *server = remote->source ? NULL : ask_at_vip(where, &link);
    int rc = server ? 0 : ask_for_link(remote, TIMEOUT_S, &link, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? err_set(err, rc, "the node runs a release without the dashboard") : rc;
    /* Who has logged in to a box has the browser elsewhere. */
    if (!server)
        server = local ? mem_printf("https://%s", json_str_or_empty(link, "address"))
                       : mem_strdup(remote->config.server);
    mem_auto char *url = mem_printf("%s/ui/#%s", server, json_str_or_empty(link, "secret"));
    const char *user = json_str_or_empty(link, "user");
    fprintf(stderr, "Open this link within %d minutes. It works once, and signs you in as %s:\n\n",
            SESSIONS_LINK_S / 60, user);
    output_result(
        json_pack("{so ss si}", "url", output_string(url), "user", user, "validSeconds", SESSIONS_LINK_S),
        "%s", url);
    fflush(stdout);
    fputs("\nYour browser shows a certificate warning until it trusts the cluster's CA, which is pki/ca.crt "
          "in the data directory of any node.\n",
          stderr);
    return 0;
}

int cmd_ui(int argc, char **argv)
{
    static const struct option none[] = {{0}};
    static const struct command_options options = {&ui_help, "", none, NULL};
    struct remote_options where = {0};
    struct remote remote;
    struct err err;
    int status = command_options_read(&options, &where, NULL, argc, argv);
    if (status >= 0)
        return status;
    if (optind < argc) {
        output_error("unexpected argument \"%s\"", argv[optind]);
        return 2;
    }
    int rc = remote_open_options(&remote, &where, &err);
    if (!rc) {
        rc = print_link(&remote, &where, &err);
        remote_close(&remote);
    }
    if (rc)
        output_error("%s", err.message);
    return rc ? 1 : 0;
}
