/* katena ui: a link that signs the user of a kubeconfig in to the page. */
#include "commands.h"
#include "output.h"
#include "subcommand.h"

#include "base/mem.h"
#include "codec/json.h"
#include "dashboard/sessions.h"

#include <stdio.h>

#define TIMEOUT_S 30

const struct help ui_help = {
    .name = "ui",
    .summary = "Print a sign-in link for the dashboard",
    .description = "Print a one-time sign-in link for the dashboard. Whoever opens it first is signed in "
                   "with your permissions.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options = HELP_LIST(HELP_JSON, HELP_CONNECTION),
};

static int print_link(struct remote *remote, struct err *err)
{
    static const char loopback[] = "https://127.0.0.1:";
    json_auto_t *link = NULL, *nothing = json_object();
    int rc = remote_ask(remote, "POST", "/katena/v1/ui/link", nothing, TIMEOUT_S, &link, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? err_set(err, rc, "the node runs a release without the dashboard") : rc;
    /* Who has logged in to a box has the browser elsewhere. */
    mem_auto char *server = strncmp(remote->config.server, loopback, strlen(loopback)) != 0
                                ? mem_strdup(remote->config.server)
                                : mem_printf("https://%s", json_str_or_empty(link, "address"));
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
        rc = print_link(&remote, &err);
        remote_close(&remote);
    }
    if (rc)
        output_error("%s", err.message);
    return rc ? 1 : 0;
}
