/* See node_token.h. */
#include "node/node_token.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "node/node_internal.h"
#include "pki/server_token.h"

#include <sodium.h>
#include <string.h>
#include <unistd.h>

#define APPLIED_FILE "%s/server-token.applied"

/* NULL: there is no --token, or it is a join token. */
static const char *chosen_secret(const struct node *node)
{
    const char *secret = NULL;
    if (node->options.token)
        server_token_parse(&secret, node->options.token, NULL);
    return secret;
}

static bool was_applied(const struct node *node)
{
    mem_auto char *path = mem_printf(APPLIED_FILE, node->data_dir);
    return access(path, F_OK) == 0;
}

void node_token_note_applied(const struct node *node)
{
    mem_auto char *path = mem_printf(APPLIED_FILE, node->data_dir);
    struct err err;
    if (chosen_secret(node) && !was_applied(node) && file_replace_durably(path, "", 0, &err))
        log_warn("node", "%s", err.message);
}

static int create(const struct node *node, struct client *client, const char *secret, struct err *err)
{
    uint8_t public_key[SERVER_TOKEN_KEY_SIZE];
    json_auto_t *object = NULL;
    server_token_public_key(public_key, pki_seal_key(node->pki));
    int rc = server_token_make(&object, secret, public_key, err)
                 ?: client_create(client, &kube_secrets, JOIN_TOKEN_NAMESPACE, object, NULL, err);
    if (rc)
        return rc == ERR_EXISTS ? 0 : rc; /* another node was faster */
    log_info("node", "--token is the server token of this cluster: other nodes join with it and --join");
    if (strlen(secret) < SERVER_TOKEN_WEAK_BELOW)
        log_warn("node", "the server token is short, and whoever guesses it controls the cluster: replace it "
                         "with `katena token rotate`");
    return 0;
}

static int warn_if_different(const struct node *node, const json_t *stored, const char *secret,
                             struct err *err)
{
    struct server_token_verifier theirs = {0};
    bool same = server_token_open(&theirs, stored, pki_seal_key(node->pki));
    struct server_token_verifier ours = theirs;
    int rc = same ? server_token_hash(&ours, secret, err) : 0;
    if (!rc && (!same || sodium_memcmp(ours.hash, theirs.hash, sizeof(ours.hash)) != 0))
        log_warn("node", "--token has no effect: this cluster has a different server token. To change that: "
                         "katena token rotate --new-token TOKEN");
    explicit_bzero(&theirs, sizeof(theirs));
    explicit_bzero(&ours, sizeof(ours));
    return rc;
}

static int apply(const struct node *node, struct client *client, const char *secret, struct err *err)
{
    json_auto_t *stored = NULL;
    int rc = client_get(client, &kube_secrets, JOIN_TOKEN_NAMESPACE, SERVER_TOKEN_NAME, &stored, err);
    if (rc != ERR_NOT_FOUND)
        return rc ?: warn_if_different(node, stored, secret, err);
    if (!was_applied(node))
        return create(node, client, secret, err);
    log_warn("node",
             "--token has no effect: the server token of this cluster was deleted. To set one: katena "
             "token rotate --new-token TOKEN");
    return 0;
}

void node_token_apply(struct node *node)
{
    static const char *const administrators[] = {"system:masters"};
    const char *secret = chosen_secret(node);
    struct err err;
    if (!secret)
        return;
    struct client *client = api_local_client(node->api, "system:apiserver", administrators, 1);
    if (apply(node, client, secret, &err))
        log_error("node", "--token is not applied: %s. The next start tries again", err.message);
    else
        node_token_note_applied(node);
    api_local_client_free(client);
}
