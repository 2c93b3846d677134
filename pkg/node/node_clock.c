/*
 * See node_clock.h. Times are kept as leads over the host's uptime. A report is, with little-endian integers:
 *
 *   u8 14 | u64 host's clock | u64 time | u64 chain's time | u8 confirmed
 */
#include "node/node_clock.h"

#include "base/clock.h"
#include "base/clock_agreed.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "chain/wire.h"
#include "node/clock_plan.h"

#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>

#define SECOND_US INT64_C(1000000)
#define REPORT_EVERY_US SECOND_US
#define REPORT_LIFE_US (60 * SECOND_US)
#define ANSWER_US (3 * SECOND_US) /* releases before 0.11.0 never answer */
#define JITTER_US (SECOND_US / 4) /* a corrected time does not follow smaller changes */
#define UNCONFIRMED_US (300 * SECOND_US)
#define TIME_MAX_US (INT64_MAX / 4)

struct peer_clock {
    uint8_t key[TX_KEY_SIZE];
    int64_t round_trip_us;
    int64_t reported_us; /* of uptime; 0: never */
    struct clock_view report;
};

struct node_clock {
    pthread_mutex_t lock; /* of all */
    node_clock_send_fn *send;
    void *arg;
    struct peer_clock *peers; /* that are connected */
    size_t count;
    int64_t head_us, final_us;
    bool confirmed;
    struct clock_setting setting;
    int64_t sent_host_lead_us;
    int64_t sent_us,
        asked_us; /* of uptime: the last report, and the first of those that are not all answered */
};

static int64_t host_lead_us(void)
{
    return clock_host_us() - clock_uptime_us();
}

static int64_t correction_us(void)
{
    return clock_wall_us() - clock_host_us();
}

/* Shows the host's clock. Unlike an empty setting, it keeps the time for when that clock loses its date. */
static struct clock_setting host_setting(void)
{
    int64_t lead_us = host_lead_us();
    return (struct clock_setting){.lead_us = lead_us, .host_lead_us = lead_us};
}

static void apply(struct node_clock *c, struct clock_setting setting)
{
    int64_t before_us = clock_wall_us();
    c->setting = setting;
    clock_agree(&setting);
    if (llabs(clock_wall_us() - before_us) > CLOCK_AGREE_US)
        eventfd_write(clock_set_fd(), 1);
}

/* ---- the start ---- */

/* Reading the store takes time, so a date is first compared with the age of a file that is renewed each year.
 */
static bool may_be_far_ahead(const char *data_dir)
{
    mem_auto char *path = mem_printf("%s/pki/peer.crt", data_dir);
    struct stat st;
    return !stat(path, &st) && clock_host_us() > st.st_mtime * SECOND_US + CLOCK_YEAR_US;
}

static int64_t read_head_time(const char *data_dir)
{
    mem_auto char *dir = mem_printf("%s/chain", data_dir);
    struct blockstore *store = NULL;
    struct blockstore_head head;
    struct err err;
    int rc = blockstore_open(&store, &(struct blockstore_options){.dir = dir, .read_only = true}, &err)
                 ?: blockstore_head(store, &head, &err);
    blockstore_close(store);
    return rc ? 0 : head.header.time_us;
}

static void begin_from_chain(struct node_clock *c, const char *data_dir, const struct node_record *record)
{
    int64_t now_us = clock_wall_us();
    if (now_us >= CLOCK_EARLIEST_US && !(record->peer_count && may_be_far_ahead(data_dir)))
        return;
    int64_t head_us = read_head_time(data_dir), chain_us = head_us - record->ahead_us;
    bool too_late = head_us && record->peer_count && now_us > chain_us + CLOCK_YEAR_US;
    if (!too_late && !(head_us && clock_is_impossible(now_us, chain_us)))
        return;
    log_warn("clock", "the host's clock is %lld days %s the last change: the time continues from that change",
             llabs(now_us - chain_us) / (86400 * SECOND_US), too_late ? "after" : "before");
    c->setting = (struct clock_setting){chain_us - clock_uptime_us(), host_lead_us(),
                                        too_late ? clock_uptime_us() + UNCONFIRMED_US : 0, false};
    clock_agree(&c->setting);
}

/* What outlives a node in this process: it restarts to renew certificates, for example after its time has
 * jumped. */
static struct {
    bool ran, confirmed;
    struct clock_setting setting;
} previous;

struct node_clock *node_clock_start(const char *data_dir, const struct node_record *record)
{
    struct node_clock *c = mem_alloc(sizeof(*c));
    *c = (struct node_clock){.confirmed = previous.confirmed,
                             .setting = previous.ran ? previous.setting : host_setting()};
    pthread_mutex_init(&c->lock, NULL);
    clock_set_fd();
    clock_agree(&c->setting);
    if (!previous.ran)
        begin_from_chain(c, data_dir, record);
    return c;
}

void node_clock_stop(struct node_clock *c)
{
    if (!c)
        return;
    c->setting.guarded = false;
    clock_agree(&c->setting);
    previous.ran = true;
    previous.confirmed = c->confirmed;
    previous.setting = c->setting;
    pthread_mutex_destroy(&c->lock);
    free(c->peers);
    free(c);
}

/* ---- agreeing; the lock is held ---- */

/* A node whose clock was ahead may have made blocks alone, but no final ones. */
static struct clock_view own_view(const struct node_clock *c)
{
    return (struct clock_view){clock_host_us(), clock_wall_us(), c->confirmed ? c->head_us : c->final_us,
                               c->confirmed};
}

static void send_report(struct node_clock *c)
{
    buf_auto struct buf frame = BUF_INIT;
    const struct clock_view view = own_view(c);
    wire_put_u8(&frame, NODE_CLOCK_FRAME);
    wire_put_u64(&frame, (uint64_t)view.host_us);
    wire_put_u64(&frame, (uint64_t)view.time_us);
    wire_put_u64(&frame, (uint64_t)view.chain_us);
    wire_put_u8(&frame, view.confirmed);
    c->sent_us = clock_uptime_us();
    c->sent_host_lead_us = view.host_us - c->sent_us;
    if (c->send)
        c->send(c->arg, NULL, frame.data, frame.len);
}

static void log_correction(int64_t before_us, int64_t after_us)
{
    if (llabs(after_us - before_us) <= CLOCK_AGREE_US)
        return;
    if (llabs(after_us) > CLOCK_AGREE_US)
        log_warn("clock", "the host's clock is off by %+.0f s: katena goes by the time of the other servers",
                 (double)-after_us / 1e6);
    else
        log_info("clock", "the host's clock agrees with the other servers");
}

/* It returns to the host's clock only well within the tolerance, or it would do so with each report. */
static void adopt(struct node_clock *c, const struct clock_choice *choice)
{
    int64_t host_us = host_lead_us(), lead_us = choice->time_us - clock_uptime_us();
    int64_t before_us = c->setting.host_lead_us ? c->setting.lead_us - c->setting.host_lead_us : 0;
    if (llabs(lead_us - host_us) <= (before_us ? CLOCK_AGREE_US / 2 : CLOCK_AGREE_US))
        lead_us = host_us;
    else if (llabs(lead_us - c->setting.lead_us) < JITTER_US)
        lead_us = c->setting.lead_us;
    c->confirmed = choice->confirmed;
    apply(c, (struct clock_setting){lead_us, host_us, .guarded = true});
    log_correction(before_us, lead_us - host_us);
}

/* For a node that is alone, or gets no answers. */
static void follow_host(struct node_clock *c)
{
    if (!clock_was_set())
        return;
    struct clock_setting setting = host_setting();
    if (clock_is_impossible(clock_host_us(), clock_uptime_us() + c->setting.lead_us)) {
        log_warn("clock", "the host's clock was set to a date before 2026: katena keeps its own time");
        setting.lead_us = c->setting.lead_us;
    }
    c->confirmed = false;
    apply(c, setting);
}

static void decide(struct node_clock *c)
{
    mem_auto struct clock_view *views = mem_calloc(c->count + 1, sizeof(*views));
    int64_t now_us = clock_uptime_us();
    size_t count = 1;
    views[0] = own_view(c);
    for (const struct peer_clock *p = c->peers; p < c->peers + c->count; p++) {
        if (!p->reported_us || now_us - p->reported_us > REPORT_LIFE_US)
            continue;
        views[count] = p->report;
        views[count].host_us += now_us - p->reported_us;
        views[count++].time_us += now_us - p->reported_us;
    }
    size_t silent = c->count + 1 - count;
    c->asked_us = silent ? c->asked_us ?: now_us : 0;
    size_t awaited = now_us - c->asked_us < ANSWER_US ? silent : 0;
    const struct clock_choice choice =
        count > 1 ? clock_choose(views, count, awaited) : (struct clock_choice){0};
    if (choice.decided)
        adopt(c, &choice);
    else if (!awaited)
        follow_host(c);
}

/* Reports what is new at once, and otherwise at an interval. */
static void exchange(struct node_clock *c)
{
    int64_t now_us = clock_uptime_us(), lead_us = clock_wall_us() - now_us;
    bool was_set = clock_was_set(), confirmed = c->confirmed;
    if (now_us - c->sent_us > REPORT_LIFE_US)
        c->asked_us = 0;
    bool is_news = was_set && llabs(host_lead_us() - c->sent_host_lead_us) > CLOCK_AGREE_US;
    decide(c);
    is_news |= confirmed != c->confirmed || llabs(clock_wall_us() - now_us - lead_us) > CLOCK_AGREE_US;
    if (is_news || now_us - c->sent_us >= REPORT_EVERY_US)
        send_report(c);
}

static struct peer_clock *find_peer(struct node_clock *c, const uint8_t key[TX_KEY_SIZE])
{
    for (struct peer_clock *p = c->peers; p < c->peers + c->count; p++)
        if (!memcmp(p->key, key, TX_KEY_SIZE))
            return p;
    return NULL;
}

/* ---- events ---- */

void node_clock_note_chain(struct node_clock *c, int64_t head_us, int64_t final_us)
{
    if (!c)
        return;
    pthread_mutex_lock(&c->lock);
    c->head_us = head_us;
    c->final_us = final_us ?: c->final_us;
    pthread_mutex_unlock(&c->lock);
}

void node_clock_attach(struct node_clock *c, node_clock_send_fn *send, void *arg)
{
    if (!c)
        return;
    pthread_mutex_lock(&c->lock);
    c->send = send;
    c->arg = arg;
    pthread_mutex_unlock(&c->lock);
}

void node_clock_detach(struct node_clock *c)
{
    node_clock_attach(c, NULL, NULL);
}

/* A peer's clock is the same as this host's, which is shown. */
static void note_agreement(struct node_clock *c)
{
    int64_t host_us = host_lead_us();
    c->confirmed |= c->final_us && clock_host_us() >= c->final_us - CLOCK_AGREE_US;
    apply(c, (struct clock_setting){host_us, host_us, .guarded = true});
}

void node_clock_sample(struct node_clock *c, const uint8_t key[TX_KEY_SIZE], int64_t offset_us,
                       int64_t round_trip_us)
{
    if (!c)
        return;
    pthread_mutex_lock(&c->lock);
    struct peer_clock *peer = find_peer(c, key);
    if (!peer) {
        c->peers = mem_reallocarray(c->peers, c->count + 1, sizeof(*c->peers));
        peer = memset(&c->peers[c->count++], 0, sizeof(*peer));
        memcpy(peer->key, key, TX_KEY_SIZE);
        c->sent_us = c->asked_us = 0;
        if (c->count == 1)
            follow_host(c); /* it may have been set while the node was alone */
    }
    peer->round_trip_us = round_trip_us;
    if (clock_was_set() || llabs(correction_us()) > CLOCK_AGREE_US / 2 ||
        llabs(offset_us) - round_trip_us / 2 > CLOCK_AGREE_US)
        exchange(c);
    else
        note_agreement(c);
    pthread_mutex_unlock(&c->lock);
}

void node_clock_peer_down(struct node_clock *c, const uint8_t key[TX_KEY_SIZE])
{
    if (!c)
        return;
    pthread_mutex_lock(&c->lock);
    struct peer_clock *peer = find_peer(c, key);
    if (peer)
        *peer = c->peers[--c->count];
    if (!c->count) {
        c->setting.guarded = false;
        apply(c, c->setting);
    }
    pthread_mutex_unlock(&c->lock);
}

static bool read_time(struct wire_reader *in, int64_t *out_us)
{
    *out_us = (int64_t)wire_get_u64(in);
    return *out_us > -TIME_MAX_US && *out_us < TIME_MAX_US;
}

void node_clock_receive(struct node_clock *c, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    struct clock_view report;
    wire_get_u8(&in);
    if (!c || !read_time(&in, &report.host_us) || !read_time(&in, &report.time_us) ||
        !read_time(&in, &report.chain_us))
        return;
    report.confirmed = wire_get_u8(&in);
    pthread_mutex_lock(&c->lock);
    struct peer_clock *peer = in.bad ? NULL : find_peer(c, key);
    if (peer) {
        peer->report = report;
        peer->reported_us = clock_uptime_us() - peer->round_trip_us / 2;
        exchange(c);
    }
    pthread_mutex_unlock(&c->lock);
}

void node_clock_check(struct node_clock *c)
{
    if (!c)
        return;
    pthread_mutex_lock(&c->lock);
    if (clock_was_set())
        (c->count ? exchange : follow_host)(c);
    pthread_mutex_unlock(&c->lock);
}
