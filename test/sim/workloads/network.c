/*
 * Links between nodes, with what pkg/ledger/peer promises: frames arrive in order while a connection lasts,
 * and each end hears of its loss some heartbeats later. See world.h.
 */
#include "world.h"

#include "server/server.h"
#include "base/clock.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "peer/peer.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#define HEARTBEAT_US SECOND
#define REDIAL_MAX_US (2 * SECOND)
#define PROBE_TIMEOUT_US (1500 * MS)

enum frame_type { FRAME_UP, FRAME_DOWN, FRAME_CONSENSUS, FRAME_SYNC, FRAME_NOTE };

struct frame {
    enum frame_type type;
    int64_t due_us;
    struct frame *next;
    size_t len;
    uint8_t bytes[];
};

/* One direction. */
struct link {
    struct frame *first, *last;
    int64_t open_us;   /* from when it carries frames; 0: it is broken */
    int64_t quiet_us;  /* when its last frame is due */
    int64_t broken_us; /* when it has last carried any; 0: not to this process of its receiver */
    bool connected;    /* as its receiver believes */
};

static struct link links[NODES_MAX][NODES_MAX]; /* by sender and receiver */
static struct wait_queue arrivals[NODES_MAX];

static struct listener {
    peers_note_fn fn;
    void *arg;
} listeners[NODES_MAX];

static void post(const struct sim_node *from, const struct sim_node *to, enum frame_type type, int64_t due_us,
                 const void *bytes, size_t len)
{
    struct link *link = &links[from->index][to->index];
    struct frame *frame = mem_alloc(sizeof(*frame) + len);
    link->quiet_us = MAX(link->quiet_us, due_us);
    *frame = (struct frame){.type = type, .due_us = link->quiet_us, .len = len};
    if (len)
        memcpy(frame->bytes, bytes, len);
    *(link->first ? &link->last->next : &link->first) = frame;
    link->last = frame;
    fiber_wake_all(&arrivals[to->index]);
}

static struct frame *take(struct link *link)
{
    struct frame *frame = link->first;
    if (frame)
        link->first = frame->next;
    return frame;
}

static int64_t latency_us(void)
{
    return dice_between(&chance, world.latency_us, world.latency_us * 5 / 4);
}

static bool carries(const struct sim_node *from, const struct sim_node *to)
{
    int64_t open_us = links[from->index][to->index].open_us;
    return open_us && open_us <= now_us();
}

static bool can_connect(const struct sim_node *a, const struct sim_node *b)
{
    return a->ledger && b->ledger &&
           (!world.partitioned || world.episode->side[a->index] == world.episode->side[b->index]);
}

static void open_link(const struct sim_node *a, const struct sim_node *b)
{
    struct link *there = &links[a->index][b->index], *back = &links[b->index][a->index];
    int64_t at_us = MAX(now_us(), MAX(there->quiet_us, back->quiet_us)) + 6 * latency_us() +
                    dice_between(&chance, 0, REDIAL_MAX_US);
    there->open_us = back->open_us = at_us;
    post(a, b, FRAME_UP, at_us, NULL, 0);
    post(b, a, FRAME_UP, at_us, NULL, 0);
}

static void break_link(const struct sim_node *from, const struct sim_node *to)
{
    struct link *link = &links[from->index][to->index];
    while (link->first)
        free(take(link));
    if (link->connected && carries(from, to))
        link->broken_us = now_us();
    link->open_us = link->quiet_us = 0;
    if (link->connected)
        post(from, to, FRAME_DOWN, now_us() + dice_between(&chance, DETECTION_MIN_US, DETECTION_MAX_US), NULL,
             0);
}

void network_update(void)
{
    each_node(a) each_node(b)
    {
        struct link *link = &links[a->index][b->index];
        if (!b->ledger)
            link->connected = false, link->broken_us = 0;
        if (link->open_us && !can_connect(a, b))
            break_link(a, b);
        else if (!link->open_us && a != b && can_connect(a, b))
            open_link(a, b);
    }
}

bool network_is_connected(const struct sim_node *node)
{
    bool connected = false;
    each_node(from) connected |= links[from->index][node->index].connected;
    return connected;
}

/* ---- receiving ---- */

static void deliver(const struct sim_node *from, struct sim_node *to, const struct frame *frame)
{
    bool *connected = &links[from->index][to->index].connected;
    if (frame->type == FRAME_UP) {
        *connected = true;
        ledger_peer_up(to->ledger, from->key);
        ledger_peer_distance(to->ledger, from->key, 2 * world.latency_us);
    } else if (frame->type == FRAME_DOWN && *connected) {
        *connected = false;
        ledger_peer_down(to->ledger, from->key);
    } else if (frame->type == FRAME_CONSENSUS) {
        ledger_peer_message(to->ledger, from->key, frame->bytes, frame->len);
    } else if (frame->type == FRAME_SYNC) {
        ledger_peer_sync(to->ledger, from->key, frame->bytes, frame->len);
    } else if (frame->type == FRAME_NOTE && listeners[to->index].fn) {
        listeners[to->index].fn(listeners[to->index].arg, from->key, frame->bytes, frame->len);
    }
}

static void *receive(void *arg)
{
    struct sim_node *to = arg;
    for (;;) {
        const struct sim_node *sender = NULL;
        int64_t due_us = NEVER;
        each_node(from)
        {
            const struct frame *first = links[from->index][to->index].first;
            if (first && first->due_us < due_us)
                sender = from, due_us = first->due_us;
        }
        if (!sender || due_us > now_us()) {
            fiber_wait(&arrivals[to->index], due_us);
            continue;
        }
        mem_auto struct frame *frame = take(&links[sender->index][to->index]);
        deliver(sender, to, frame);
    }
    return NULL;
}

/* ---- sending ---- */

/* key NULL: to all. */
static void send_frame(const struct sim_node *from, const uint8_t *key, enum frame_type type,
                       const void *bytes, size_t len)
{
    each_node(to)
    {
        if (carries(from, to) && (!key || !memcmp(key, to->key, TX_KEY_SIZE)))
            post(from, to, type, now_us() + latency_us(), bytes, len);
    }
}

static void send_consensus(void *node, const uint8_t *key, const void *bytes, size_t len)
{
    send_frame(node, key, FRAME_CONSENSUS, bytes, len);
}

static void send_sync(void *node, const uint8_t *key, const void *bytes, size_t len)
{
    send_frame(node, key, FRAME_SYNC, bytes, len);
}

static void blame(void *node, const uint8_t *key, bool proof, const char *reason)
{
    (void)node, (void)key;
    if (proof)
        give_up("an honest node is expelled: %s", reason);
    trace("blames a peer: %s", reason);
}

void network_attach(struct sim_node *node)
{
    static struct ledger_peer_ops ops[NODES_MAX];
    ops[node->index] =
        (struct ledger_peer_ops){.arg = node, .send = send_consensus, .blame = blame, .send_sync = send_sync};
    listeners[node->index].fn = NULL;
    ledger_attach_peers(node->ledger, &ops[node->index]);
    fiber_spawn(&node->process, receive, node);
    network_update();
}

/* ---- the peer manager, as the API knows it ---- */

static const struct link *link_from(const uint8_t *key, const struct sim_node *to)
{
    each_node(from)
    {
        if (!memcmp(key, from->key, TX_KEY_SIZE))
            return &links[from->index][to->index];
    }
    return &links[to->index][to->index];
}

WRAP(struct sim_node *, node_peers_handle, const void *peers)
{
    (void)peers;
    return node_here();
}

WRAP(bool, peers_send, struct sim_node *node, const uint8_t *key, enum peer_channel channel,
     const void *bytes, size_t len)
{
    assert(channel == PEER_CHANNEL_NOTES);
    send_frame(node, key, FRAME_NOTE, bytes, len);
    return true;
}

WRAP(void, peers_on_note, struct sim_node *node, peers_note_fn fn, void *arg)
{
    listeners[node->index] = (struct listener){fn, arg};
}

/* No schedule has a ServiceObjective or an Oracle. */
WRAP(void, peers_divert_notes, struct sim_node *node, uint8_t type, peers_note_fn fn, void *arg)
{
    (void)node, (void)type, (void)fn, (void)arg;
}

WRAP(bool, peers_say_program, struct sim_node *node, const uint8_t *key)
{
    return link_from(key, node)->connected;
}

WRAP(bool, peers_runs_first_release, struct sim_node *node, const uint8_t *key)
{
    (void)node, (void)key;
    return false;
}

WRAP(int64_t, peers_heard_us, struct sim_node *node, const uint8_t *key)
{
    const struct link *link = link_from(key, node);
    int64_t at_us =
        link->connected && link->open_us && link->open_us <= now_us() ? now_us() : link->broken_us;
    return at_us ? clock_mono_us() - (now_us() - at_us) - at_us % HEARTBEAT_US : 0;
}

WRAP(bool, peers_probe_idle, struct sim_node *node, int64_t idle_us)
{
    (void)node, (void)idle_us;
    return false;
}

WRAP(void, peers_require_proof, struct sim_node *node)
{
    (void)node;
}

WRAP(int64_t, peers_pause_us, struct sim_node *node)
{
    (void)node;
    return 0;
}

WRAP(size_t, peers_list, struct sim_node *node, struct peer_info *out, size_t max)
{
    (void)node, (void)out, (void)max;
    return 0;
}

/* ---- other connections ---- */

WRAP(int, witness_probe, const char *witness, int stop_fd, struct err *err)
{
    bool reaches = !world.partitioned || world.episode->witness[node_here()->index];
    (void)stop_fd;
    fiber_sleep(reaches ? 2 * latency_us() : PROBE_TIMEOUT_US);
    return reaches ? 0 : err_set(err, ERR_TIMEOUT, "%s does not answer", witness);
}

/* Copies of volumes. An answer that has begun arrives at once. */
WRAP(int, http_peer_rpc_dial, void *server, const char *name, const char *service, const json_t *question,
     int *fd, struct err *err)
{
    struct sim_node *from = node_here(), *to = node_named(name);
    (void)server;
    fiber_sleep(6 * latency_us());
    if (!to || !to->api || (to != from && !carries(from, to))) {
        fiber_sleep(DETECTION_MIN_US);
        return err_set(err, ERR_UNAVAILABLE, "node %s cannot be reached", name);
    }
    struct host *own = fiber_move_to(&to->process);
    int rc = peer_rpc_answer(api_peer_rpc(to->api), service, question, fd, err);
    fiber_move_to(own);
    return rc;
}
