/* See ring.h. */
#include "usage/ring.h"

#include "base/mem.h"
#include "client/kube.h"
#include "usage/rows.h"

#include <string.h>

#define MALLOC_OVERHEAD ((size_t)24) /* at most, for each allocation */
#define NANOCORES 1000000000

enum tier { FINE, COARSE, TIERS };
static const struct {
    int64_t step_s, span_s;
} tiers[TIERS] = {{USAGE_FINE_STEP_S, USAGE_FINE_SPAN_S}, {USAGE_COARSE_STEP_S, USAGE_COARSE_SPAN_S}};

enum label { NAMESPACE, POD, UID, CONTROLLER, WORKLOAD, LABELS };
enum track_state { ENDED, FOLDED, RUNNING }; /* in the order in which they give way */

/* A pod or, folded, some ended pods of a workload. */
struct track {
    struct track *next;
    struct usage_rows rows[TIERS];
    enum track_state state;
    uint32_t size;
    int64_t first_s, last_s;
    const char *labels[LABELS]; /* in text; "": none */
    char text[];
};

struct usage_ring {
    char *node;
    usage_workload_fn workload_of;
    void *arg;
    struct readings previous;
    struct usage_rows host[TIERS];
    struct track *tracks; /* the most recently sampled first */
    size_t most_pods;
    int64_t since_s;
    int64_t folded_until_s, dropped_until_s; /* the newest sample that this has happened to; 0: none */
};

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* ---- tracks ---- */

static struct track *track_new(const char *const labels[LABELS], enum track_state state, int64_t first_s)
{
    size_t size = sizeof(struct track);
    for (size_t i = 0; i < LABELS; i++)
        size += strlen(labels[i]) + 1;
    struct track *track = mem_zalloc(size);
    track->state = state;
    track->size = (uint32_t)size;
    track->first_s = first_s;
    char *text = track->text;
    for (size_t i = 0; i < LABELS; i++) {
        track->labels[i] = text;
        text = stpcpy(text, labels[i]) + 1;
    }
    return track;
}

static struct track *unlink_track(struct track **place)
{
    struct track *track = *place;
    *place = track->next;
    return track;
}

static void track_free(struct track *track)
{
    for (size_t t = 0; t < TIERS; t++)
        free(track->rows[t].items);
    free(track);
}

static size_t rows_bytes(const struct usage_rows rows[TIERS])
{
    return ((size_t)rows[FINE].capacity + rows[COARSE].capacity) * sizeof(struct usage_row) +
           TIERS * MALLOC_OVERHEAD;
}

static bool has(const struct track *track, enum label label, const char *value)
{
    return !value || !strcmp(track->labels[label], value);
}

struct usage_ring *usage_ring_new(const char *node, usage_workload_fn workload_of, void *arg)
{
    struct usage_ring ring = {.node = mem_strdup(node),
                              .workload_of = workload_of,
                              .arg = arg,
                              .most_pods = USAGE_RING_PODS,
                              .since_s = INT64_MAX};
    return mem_dup(&ring, sizeof(ring));
}

void usage_ring_free(struct usage_ring *ring)
{
    while (ring->tracks)
        track_free(unlink_track(&ring->tracks));
    for (size_t t = 0; t < TIERS; t++)
        free(ring->host[t].items);
    readings_free(&ring->previous);
    free(ring->node);
    free(ring);
}

size_t usage_ring_bytes(const struct usage_ring *ring)
{
    size_t bytes = rows_bytes(ring->host);
    for (const struct track *track = ring->tracks; track; track = track->next)
        bytes += track->size + MALLOC_OVERHEAD + rows_bytes(track->rows);
    return bytes;
}

/* ---- staying within bounds ---- */

static void expire_rows(struct usage_rows rows[TIERS], int64_t now_s)
{
    for (size_t t = 0; t < TIERS; t++)
        usage_rows_keep(&rows[t], (now_s - tiers[t].span_s) / tiers[t].step_s, now_s / tiers[t].step_s);
}

/* Each pod counts as ended until it is sampled again. */
static void expire(struct usage_ring *ring, int64_t now_s)
{
    expire_rows(ring->host, now_s);
    ring->since_s = ring->host[COARSE].count ? earlier(ring->since_s, now_s) : now_s;
    for (struct track **place = &ring->tracks; *place;) {
        struct track *track = *place;
        expire_rows(track->rows, now_s);
        if (track->state == RUNNING)
            track->state = ENDED;
        if (track->rows[COARSE].count)
            place = &track->next;
        else
            track_free(unlink_track(place));
    }
}

static void fold(struct usage_ring *ring, const struct track *pod)
{
    const char *namespace = pod->labels[NAMESPACE], *workload = pod->labels[WORKLOAD];
    struct track **place = &ring->tracks;
    while (*place && !((*place)->state == FOLDED && has(*place, WORKLOAD, workload) &&
                       has(*place, NAMESPACE, namespace)))
        place = &(*place)->next;
    if (!*place)
        *place = track_new((const char *[]){namespace, "", "", "", workload}, FOLDED, pod->first_s);
    struct track *sum = *place;
    sum->first_s = earlier(sum->first_s, pod->first_s);
    sum->last_s = later(sum->last_s, pod->last_s);
    for (size_t t = 0; t < TIERS; t++)
        for (size_t i = 0; i < pod->rows[t].count; i++)
            usage_rows_add(&sum->rows[t], &pod->rows[t].items[i]);
}

static bool gives_way_before(const struct track *a, const struct track *b)
{
    if (a->state != b->state)
        return a->state < b->state;
    if (a->rows[COARSE].count != b->rows[COARSE].count)
        return a->rows[COARSE].count < b->rows[COARSE].count;
    return a->last_s < b->last_s;
}

static void shrink(struct usage_ring *ring)
{
    while (ring->tracks && usage_ring_bytes(ring) > USAGE_RING_BYTES / USAGE_RING_PODS * ring->most_pods) {
        struct track **first = &ring->tracks;
        for (struct track **place = &ring->tracks->next; *place; place = &(*place)->next)
            if (gives_way_before(*place, *first))
                first = place;
        struct track *track = unlink_track(first);
        ring->folded_until_s = later(ring->folded_until_s, track->last_s);
        if (track->state == FOLDED)
            ring->dropped_until_s = later(ring->dropped_until_s, track->last_s);
        else
            fold(ring, track);
        track_free(track);
    }
}

/* ---- recording ---- */

static void add_amount(struct usage_row *row, enum usage_metric metric, double amount)
{
    if (amount >= 0) {
        row->sums[metric] += (float)amount;
        row->counts[metric] = 1;
    }
}

/* A counter that went backwards was reset, and has no rate. */
static void add_rate(struct usage_row *row, enum usage_metric metric, int64_t from, int64_t to,
                     double seconds)
{
    if (from != CGROUP_ABSENT)
        add_amount(row, metric, (double)(to - from) / seconds);
}

/* The same counters at the previous sample; NULL: not known. */
static const struct reading *baseline(const struct readings *previous, const struct reading *reading)
{
    static const struct reading zero;
    for (size_t i = 0; i < previous->count; i++)
        if (!strcmp(previous->items[i].cgroup, reading->cgroup))
            return &previous->items[i];
    return previous->count && reading->started_us > previous->wall_us ? &zero : NULL;
}

static void add_reading(struct usage_row *row, const struct reading *from, const struct reading *to,
                        double seconds)
{
    add_amount(row, USAGE_MEMORY, (double)to->memory);
    add_amount(row, USAGE_DISK_USED, (double)to->disk_used);
    if (!from || seconds <= 0)
        return;
    add_rate(row, USAGE_CPU, from->cpu_ns, to->cpu_ns, seconds);
    add_rate(row, USAGE_DISK_READ, from->disk_read, to->disk_read, seconds);
    add_rate(row, USAGE_DISK_WRITE, from->disk_written, to->disk_written, seconds);
    add_rate(row, USAGE_NETWORK_RECEIVE, from->received, to->received, seconds);
    add_rate(row, USAGE_NETWORK_TRANSMIT, from->transmitted, to->transmitted, seconds);
}

static struct track *track_of_new_pod(const struct usage_ring *ring, const json_t *pod, int64_t now_s)
{
    mem_auto char *controller = usage_owner_of(pod), *workload = ring->workload_of(ring->arg, pod);
    const char *const labels[LABELS] = {kube_namespace(pod), kube_name(pod), kube_uid(pod), controller ?: "",
                                        workload ?: controller ?: ""};
    return track_new(labels, RUNNING, now_s);
}

static struct track *touch(struct usage_ring *ring, const json_t *pod, int64_t now_s)
{
    const char *uid = kube_uid(pod);
    struct track **place = &ring->tracks;
    while (*place && !((*place)->state == ENDED && has(*place, UID, uid)))
        place = &(*place)->next;
    struct track *track = *place ? unlink_track(place) : track_of_new_pod(ring, pod, now_s);
    track->state = RUNNING;
    track->last_s = now_s;
    track->next = ring->tracks;
    ring->tracks = track;
    return track;
}

void usage_ring_record(struct usage_ring *ring, struct readings readings)
{
    int64_t now_s = readings.wall_us / 1000000;
    double seconds = (double)(readings.mono_us - ring->previous.mono_us) / 1e6;
    size_t pods = 0;
    expire(ring, now_s);
    for (const struct reading *r = readings.items, *end = r + readings.count; r < end;) {
        const json_t *pod = r->pod;
        struct usage_row row = {0};
        for (; r < end && r->pod == pod; r++)
            add_reading(&row, baseline(&ring->previous, r), r, seconds);
        struct usage_rows *rows = pod ? touch(ring, pod, now_s)->rows : ring->host;
        for (size_t t = 0; t < TIERS; t++) {
            row.slot = (uint32_t)(now_s / tiers[t].step_s);
            usage_rows_add(&rows[t], &row);
        }
        pods += pod != NULL;
    }
    readings_free(&ring->previous);
    ring->previous = readings;
    ring->most_pods = pods > ring->most_pods ? pods : ring->most_pods;
    shrink(ring);
}

/* ---- queries ---- */

/* Adds the average of each step. For a sum that is over all samples that the host took, so a pod and the one
 * that replaced it within a step do not count twice. */
static void add_rows(struct usage_series *series, const struct usage_window *window,
                     const struct usage_rows *rows, const struct usage_rows *host)
{
    int64_t first = window->start_s / window->step_s;
    size_t end = usage_rows_find(rows, first + (int64_t)window->points);
    for (size_t i = usage_rows_find(rows, first); i < end; i++) {
        const struct usage_row *row = &rows->items[i];
        const uint8_t *taken = host ? host->items[usage_rows_find(host, row->slot)].counts : NULL;
        for (size_t m = 0; m < USAGE_METRICS; m++) {
            float *value = &series->values[m][row->slot - first];
            uint8_t samples = taken ? taken[m == USAGE_MEMORY ? USAGE_MEMORY : USAGE_CPU] : row->counts[m];
            if (row->counts[m] && samples)
                *value = usage_add(*value, row->sums[m] / (float)samples);
        }
    }
}

static bool is_selected(const struct track *track, const struct usage_query *q)
{
    return track->last_s >= q->window.start_s && has(track, NAMESPACE, q->namespace) &&
           has(track, POD, q->pod) && (has(track, CONTROLLER, q->owner) || has(track, WORKLOAD, q->owner));
}

static void add_pods(struct usage_result *result, const struct usage_ring *ring, const struct usage_query *q,
                     enum tier tier)
{
    size_t points = q->window.points;
    for (const struct track *track = ring->tracks; track; track = track->next) {
        const char *const *labels = track->labels;
        if (!is_selected(track, q))
            continue;
        if (track->first_s < q->not_before_s) {
            /* A sum may mix pods of a namespace with those of an earlier one of the same name. */
            result->sources->truncated |= track->state == FOLDED && track->last_s >= q->not_before_s;
        } else if (q->subject == USAGE_OF_POD_SUM) {
            if (!result->count)
                usage_result_add(result, usage_series_new(ring->node, "", "", "", points));
            add_rows(result->series, &q->window, &track->rows[tier], &ring->host[tier]);
        } else if (track->state == FOLDED || (result->count + 1) * points > USAGE_ANSWER_POINTS_MAX) {
            result->sources->truncated = true;
        } else {
            struct usage_series pod =
                usage_series_new(ring->node, labels[NAMESPACE], labels[POD], labels[UID], points);
            add_rows(&pod, &q->window, &track->rows[tier], NULL);
            usage_result_add(result, pod);
        }
    }
}

struct usage_result usage_ring_query(const struct usage_ring *ring, const struct usage_query *q)
{
    enum tier tier = q->window.step_s == USAGE_FINE_STEP_S ? FINE : COARSE;
    const struct usage_source source = {.node = mem_strdup(ring->node),
                                        .since_s = ring->previous.count ? ring->since_s : 0,
                                        .cpu = ring->previous.cpus * NANOCORES,
                                        .memory = ring->previous.memory,
                                        .disk = ring->previous.disk};
    struct usage_result result = {.sources = mem_dup(&source, sizeof(source)), .source_count = 1};
    if (q->subject == USAGE_OF_NODES) {
        usage_result_add(&result, usage_series_new(ring->node, "", "", "", q->window.points));
        add_rows(result.series, &q->window, &ring->host[tier], NULL);
        return result;
    }
    add_pods(&result, ring, q, tier);
    /* Without a series, the pod or the Job may be among the folded ones. */
    int64_t lost_until_s = result.count ? ring->dropped_until_s : ring->folded_until_s;
    result.sources->truncated |= lost_until_s && lost_until_s >= q->window.start_s;
    return result;
}
