/*
 * The reader of katena chain. This process has the store, but no connections to the peers: for blocks from
 * before the node joined it asks the running node, with the kubeconfig of the data directory.
 */
#include "backup.h"
#include "chain.h"
#include "remote.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "node/node_record.h"

#define PEER_TIMEOUT_MS (120L * 1000)
#define CLOCK_TIMEOUT_S 5
#define AHEAD_MIN_US 1000000 /* the clocks of nodes differ a little */

struct own_node {
    const char *data_dir;
    struct node_record record;
    struct remote remote; /* opened when it is needed */
};

static int connect_node(struct own_node *node, struct err *err)
{
    mem_auto char *path = mem_printf("%s/kubeconfig", node->data_dir);
    return node->remote.https ? 0 : remote_open_at(&node->remote, path, NULL, err);
}

static int ask_peer(void *arg, const char *peer, const json_t *question, struct buf *out, struct err *err)
{
    struct own_node *node = arg;
    buf_auto struct buf url = BUF_INIT, text = BUF_INIT;
    https_answer_auto struct https_answer answer = {0};
    if (!strcmp(peer, node->record.name))
        return err_set(err, ERR_METHOD, "a node does not ask itself");
    json_dump_buf(&text, question);
    buf_puts(&url, "/katena/v1/history/peer");
    https_url_add(&url, "node", peer);
    https_url_add(&url, "question", text.data);
    const struct https_request request = {.url = url.data, .timeout_ms = PEER_TIMEOUT_MS};
    int rc = connect_node(node, err) ?: remote_do(&node->remote, request, &answer, err);
    if (!rc)
        buf_append(out, buf_str(&answer.body), answer.body.len);
    return answer.status == err_http_status(ERR_METHOD) ? ERR_METHOD : rc;
}

/* The running node knows it exactly, and is asked if the files suggest that the chain is ahead at all. */
static int64_t find_ahead_us(struct own_node *node, struct blockstore *store)
{
    struct blockstore_head head;
    struct err err;
    json_auto_t *clock = NULL;
    bool in_future =
        !blockstore_head(store, &head, &err) && head.header.time_us > clock_wall_us() + AHEAD_MIN_US;
    if ((in_future || node->record.ahead_us) && !connect_node(node, &err))
        remote_ask(&node->remote, "GET", "/katena/v1/history/clock", NULL, CLOCK_TIMEOUT_S, &clock, &err);
    return json_int_or(node->record.ahead_us, clock, "aheadUs");
}

static void close_node(void *arg)
{
    struct own_node *node = arg;
    remote_close(&node->remote);
    node_record_free(&node->record);
    free(node);
}

struct history *chain_history_open(struct blockstore *store, const struct chain_arguments *a)
{
    struct own_node *node = mem_zalloc(sizeof(*node));
    struct err err;
    node->data_dir = a->data_dir;
    node_record_load(&node->record, a->data_dir, &err); /* the chain can be read without it */
    struct history *history =
        history_open_source(&(struct history_source){.store = store,
                                                     .ahead_us = find_ahead_us(node, store),
                                                     .ask = ask_peer,
                                                     .close = close_node,
                                                     .arg = node});
    backup_extend_history(history, store, a->data_dir, node->record.name);
    return history;
}

bool chain_history_ended(struct history *history, int code)
{
    struct history_start start;
    struct err err;
    return code == ERR_EXPIRED || (code == ERR_UNAVAILABLE && !history_start(history, &start, &err) &&
                                   start.cause == HISTORY_JOINED);
}

int64_t chain_accepted_us(const struct history_entry *entry)
{
    return entry->tx->time_us - (block_time_of_rv(entry->rv) - entry->time_us);
}

void chain_summarize(struct buf *out, struct history *history, const struct history_entry *entry,
                     size_t output)
{
    json_auto_t *before = NULL, *after = NULL;
    struct err err;
    if (history_input_of(entry->tx, output) && strcmp(entry->tx->verb, "delete") != 0 &&
        !history_after(history, entry, output, &after, &err) && after &&
        !history_before(history, entry, output, &before, &err))
        history_summarize(out, before, after);
}
