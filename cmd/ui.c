/* katena ui: a link that signs the user of a kubeconfig in to the page. */
#include "commands.h"
#include "subcommand.h"

#include "codec/json.h"
#include "page/sessions.h"

#include <stdio.h>

#define TIMEOUT_S 30

static const char usage[] =
    "Print a link to the page of a node. It signs in whoever opens it first, with your rights.\n\n"
    "Usage:\n  katena ui [OPTION...]\n\n"
    "Options:\n"
    "  --kubeconfig FILE   who signs in, and where (default: $KUBECONFIG, ~/.kube/config, this host's node)\n"
    "  --data-dir DIR      the administrator of the node with this data\n";

static int print_link(struct remote *remote, struct err *err)
{
    static const char loopback[] = "https://127.0.0.1:";
    json_auto_t *link = NULL, *nothing = json_object();
    int rc = remote_ask(remote, "POST", "/katena/v1/ui/link", nothing, TIMEOUT_S, &link, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? err_set(err, rc, "that node's program has no page yet") : rc;
    fprintf(stderr, "Open this within %d minutes. It signs you in as %s, once:\n\n", SESSIONS_LINK_S / 60,
            json_str_or_empty(link, "user"));
    /* Who has logged in to a box has the browser elsewhere. */
    if (!strncmp(remote->config.server, loopback, strlen(loopback)))
        printf("https://%s", json_str_or_empty(link, "address"));
    else
        fputs(remote->config.server, stdout);
    printf("/ui/#%s\n", json_str_or_empty(link, "secret"));
    fflush(stdout);
    fputs(
        "\nA browser warns of the certificate until it is given the cluster's CA, pki/ca.crt on any node.\n",
        stderr);
    return 0;
}

int cmd_ui(int argc, char **argv)
{
    static const struct option none[] = {{0}};
    static const struct command_options options = {"ui", usage, "", none, NULL};
    struct remote_options where = {0};
    struct remote remote;
    struct err err;
    int status = command_options_read(&options, &where, NULL, argc, argv);
    if (status >= 0)
        return status;
    if (optind < argc) {
        fprintf(stderr, "katena: unexpected argument \"%s\"\n", argv[optind]);
        return 2;
    }
    int rc = remote_open_options(&remote, &where, &err);
    if (!rc) {
        rc = print_link(&remote, &err);
        remote_close(&remote);
    }
    if (rc)
        fprintf(stderr, "katena: %s\n", err.message);
    return rc ? 1 : 0;
}
