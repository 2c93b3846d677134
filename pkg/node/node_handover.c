/*
 * A cloned node that has to stop sends the writes that only it has, through a member, to the machine that
 * stays.
 */
#include "node/node_internal.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kubeconfig.h"
#include "cluster/replay_request.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "https/https.h"
#include "ledger/handover.h"

#define BATCH_BYTES (512u << 10)
#define BATCH_COUNT 256
#define CONNECT_TIMEOUT_MS 3000
#define ANSWER_TIMEOUT_MS 60000
#define ANSWER_MAX 65536
#define KUBELET_PREFIX "system:node:"

struct handover {
    const char *node;
    struct https_client *https; /* NULL: nothing can be sent */
    char *servers;              /* with commas; those at the beginning that have failed are skipped */
    json_t *texts, *names;      /* of the batch: the encodings, and what a user knows them by */
    size_t bytes, sent, failed;
    struct err err;
};

/* As the administrator. Any node's certificate will do, as in joining. */
static int open_client(struct handover *h, const char *path)
{
    buf_auto struct buf text = BUF_INIT;
    struct kubeconfig config = {.server = NULL};
    int rc = file_read(&text, path, &h->err);
    rc = rc
             ?: kubeconfig_read(&config, &(struct kubeconfig_source){path, buf_str(&text), text.len}, 1,
                                &h->err);
    const struct https_options options = {.trust = HTTPS_TRUST_CA,
                                          .ca = {config.ca_data, config.ca_file},
                                          .cert = {config.cert_data, config.cert_file},
                                          .key = {config.key_data, config.key_file}};
    rc = rc ?: https_open(&h->https, &options, &h->err);
    kubeconfig_free(&config);
    return rc;
}

static int post(struct handover *h, const struct buf *body)
{
    static const char *const headers[] = {"Content-Type: application/json", NULL};
    mem_auto char *url = mem_printf("%.*s" REPLAY_REQUEST_PATH, (int)strcspn(h->servers, ","), h->servers);
    https_answer_auto struct https_answer answer = {0};
    const struct https_request request = {.url = url,
                                          .headers = headers,
                                          .body = body,
                                          .timeout_ms = ANSWER_TIMEOUT_MS,
                                          .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                          .answer_max = ANSWER_MAX};
    if (https_do(h->https, &request, &answer, &h->err))
        return err_wrap(&h->err, "%s", url);
    if (answer.status == 200)
        return 0;
    return err_set(&h->err, answer.status == 413 ? ERR_TOO_LARGE : ERR_UNAVAILABLE,
                   "%s responded with status %d", url, answer.status);
}

static void flush(struct handover *h)
{
    json_auto_t *value = json_pack("{ss sO}", "node", h->node, "transactions", h->texts);
    buf_auto struct buf body = BUF_INIT;
    int rc = ERR_UNAVAILABLE;
    json_dump_buf(&body, value);
    while (h->https && *h->servers && json_array_size(h->texts) && (rc = post(h, &body)) &&
           rc != ERR_TOO_LARGE) {
        h->servers += strcspn(h->servers, ",");
        h->servers += *h->servers == ',';
    }
    *(rc ? &h->failed : &h->sent) += json_array_size(h->texts);
    for (size_t i = 0; rc && i < json_array_size(h->names); i++)
        log_error("node", "not replayed: %s", json_or_empty_(json_array_get(h->names, i)));
    json_array_clear(h->texts);
    json_array_clear(h->names);
    h->bytes = 0;
}

/* What this machine said of its own addresses, state and pods is not true of the one that stays. */
static void add(void *arg, const struct tx *tx)
{
    struct handover *h = arg;
    buf_auto struct buf text = BUF_INIT;
    if (!tx->output_count || !strcmp(tx->user, REGISTRY_USER) ||
        !strncmp(tx->user, KUBELET_PREFIX, strlen(KUBELET_PREFIX)))
        return;
    if (h->bytes + tx->encoded_len > BATCH_BYTES || json_array_size(h->texts) == BATCH_COUNT)
        flush(h);
    const struct resource_key *key = &tx->outputs[0].key;
    base64_encode(&text, tx->encoded, tx->encoded_len);
    json_array_append_new(h->texts, json_string(buf_str(&text)));
    json_array_append_new(h->names,
                          json_sprintf("%s of %s %s%s%s by %s", tx->verb, key->resource, key->namespace,
                                       *key->namespace ? "/" : "", key->name, tx->user));
    h->bytes += tx->encoded_len;
}

void node_hand_over(struct node *node)
{
    mem_auto char *servers = node_peers_servers(node->peers, node->options.port);
    json_auto_t *texts = json_array(), *names = json_array();
    struct handover h = {.node = node->name, .servers = servers, .texts = texts, .names = names};
    struct err err;
    open_client(&h, node->kubeconfig);
    if (ledger_each_unsettled(node->ledger, add, &h, &err))
        log_error("node", "the changes that only this machine has cannot all be read: %s", err.message);
    flush(&h);
    https_close(h.https);
    if (h.sent)
        log_warn("node",
                 "%zu changes that this machine had accepted were sent to the cluster, which replays them",
                 h.sent);
    if (h.failed)
        log_error(
            "node",
            "%zu changes that this machine had accepted were not sent to the cluster: %s. The next start "
            "tries again, and `katena chain log --data-dir %s` shows them",
            h.failed, h.err.message, node->data_dir);
}
