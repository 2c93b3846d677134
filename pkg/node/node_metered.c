/* Passes the marks of metered links from the Nodes to the peer manager. See node_peers_internal.h. */
#include "node/node_peers_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "gossip/gossip.h"
#include "ledger/metered.h"
#include "peer/meter.h"
#include "peer/overlay.h"

#include <stdatomic.h>

/* The overlay's header goes with the first segment, and its signature with the last. */
static size_t broadcast_segment_end(const struct frame *broadcast, size_t offset)
{
    struct gossip_payload payload = gossip_broadcast_payload(broadcast->bytes, broadcast->len);
    if (payload.channel != PEER_CHANNEL_CONSENSUS)
        return 0;
    size_t header_len = (size_t)((const uint8_t *)payload.bytes - broadcast->bytes);
    size_t end = ledger_message_segment_end(payload.bytes, payload.len, offset ? offset - header_len : 0);
    if (!end)
        return 0;
    return end == payload.len ? broadcast->len : header_len + end;
}

size_t node_metered_segment_end(const struct frame *message, size_t offset)
{
    if (gossip_is_frame(message->bytes, message->len))
        return broadcast_segment_end(message, offset);
    return message->channel == PEER_CHANNEL_SYNC
               ? ledger_sync_segment_end(message->bytes, message->len, offset)
               : ledger_message_segment_end(message->bytes, message->len, offset);
}

/* A member has no Node while it joins, or if it runs no pods. Then it has these labels: "KEY=VALUE,...". */
static json_t *read_node(struct node_peers *p, const char *name, const char *labels)
{
    json_t *node = p->ledger ? ledger_read_node(p->ledger, name, false) : NULL;
    if (node)
        return node;
    node = json_pack("{s{ss s{}}}", "metadata", "name", name, "labels");
    mem_auto char *list = mem_strdup(labels);
    for (char *rest = list, *value; (value = strsep(&rest, ","));) {
        const char *key = strsep(&value, "=");
        json_set_str(json_at(node, "metadata", "labels"), key, value ?: "");
    }
    return node;
}

/* Returns whether any member has a mark. Both locks are held. */
static bool collect_keys(struct node_peers *p, struct buf *keys)
{
    json_auto_t *self = read_node(p, p->options.record->name, p->options.labels);
    bool marked = metered_node(self) || json_at(self, "metadata", "annotations", METERED_PEERS), any = marked;
    peers_set_self_metered(p->peers, metered_node(self));
    for (const struct registry_validator *v = p->members; v < p->members + p->member_count; v++) {
        json_auto_t *peer = marked      ? read_node(p, v->name, NULL)
                            : p->ledger ? ledger_read_node(p->ledger, v->name, true)
                                        : NULL;
        any |= peer != NULL;
        if (peer && metered_link(self, peer))
            buf_append(keys, v->key, TX_KEY_SIZE);
    }
    return any;
}

void node_metered_apply(struct node_peers *p)
{
    buf_auto struct buf keys = BUF_INIT;
    p->marks_changed = false;
    p->has_marks = true; /* or a mark that is removed meanwhile would be missed */
    pthread_rwlock_rdlock(&p->target_lock);
    pthread_mutex_lock(&p->members_lock);
    p->has_marks = p->member_count && collect_keys(p, &keys);
    pthread_mutex_unlock(&p->members_lock);
    pthread_rwlock_unlock(&p->target_lock);
    peers_set_metered(p->peers, &keys);
}

void node_metered_note(struct node_peers *p, const struct state_object *object)
{
    bool is_node = !*object->key.group && !strcmp(object->key.resource, "nodes");
    if (is_node && (p->has_marks || ledger_may_be_marked(object)) &&
        !atomic_exchange(&p->marks_changed, true))
        node_peers_wake(p, false);
}

void node_metered_peer_up(struct node_peers *p, const uint8_t key[TX_KEY_SIZE])
{
    if (p->ledger && peers_is_metered(p->peers, key))
        ledger_peer_metered(p->ledger, key, true);
}

void node_metered_on_change(void *arg, const uint8_t key[TX_KEY_SIZE], bool metered)
{
    struct node_peers *p = arg;
    pthread_rwlock_rdlock(&p->target_lock);
    if (p->ledger)
        ledger_peer_metered(p->ledger, key, metered);
    pthread_rwlock_unlock(&p->target_lock);
}
