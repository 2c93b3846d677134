/*
 * The final copies of a shutdown. The thread that shuts the node down requests them and waits with a
 * deadline. Each volume's own task makes the copy (kept_primary.c), so one that hangs cannot delay the
 * shutdown.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/printable.h"

#include <sys/param.h>
#include <unistd.h>

#define ATTEMPTS 3
#define LOOK_US 20000
#define FINAL_MAX_US (3 * REPLICATION_SECOND) /* without a quorum, nothing becomes final */

/* ---- in a pass ---- */

bool kept_flush_is_wanted(struct kept *kept)
{
    pthread_mutex_lock(&kept->keep->lock);
    bool wanted = kept->flush == KEPT_FLUSH_WANTED;
    pthread_mutex_unlock(&kept->keep->lock);
    return wanted;
}

void kept_flush_secured(struct kept_pass *p)
{
    json_t *volume = json_deep_copy(p->view.volume);
    pthread_mutex_lock(&p->keep->lock);
    json_decref(p->kept->flushed);
    p->kept->flushed = volume;
    pthread_mutex_unlock(&p->keep->lock);
}

/* One node with the copy is enough, once the others have had their chance. */
void kept_flush_end(struct kept_pass *p, const char *problem, bool may_retry)
{
    struct kept *kept = p->kept;
    if (!problem)
        kept_flush_secured(p); /* with the other nodes */
    pthread_mutex_lock(&p->keep->lock);
    snprintf(kept->flush_problem, sizeof(kept->flush_problem), "%.500s", problem ?: "");
    if (kept->flushed || !may_retry || ++kept->flush_failures == ATTEMPTS)
        kept->flush = KEPT_FLUSH_OVER;
    pthread_mutex_unlock(&p->keep->lock);
}

void kept_flush_skip(struct kept_pass *p)
{
    pthread_mutex_lock(&p->keep->lock);
    if (p->flush)
        p->kept->flush = KEPT_FLUSH_NONE;
    pthread_mutex_unlock(&p->keep->lock);
}

/* ---- in the shutdown ---- */

void replication_flush_begin(struct replication *k)
{
    if (!k)
        return;
    k->halting = true;
    pthread_mutex_lock(&k->lock);
    for (struct kept *kept = k->volumes; kept; kept = kept->next)
        if (kept->check_limit_us)
            kept->flush = KEPT_FLUSH_WANTED;
    pthread_mutex_unlock(&k->lock);
    replication_wake_all(k);
}

/* Replaces the contents of volumes with those whose final copies are on another node. Returns whether any
 * copy is still being made. */
static bool look(struct replication *k, json_t *volumes)
{
    bool busy = false;
    json_array_clear(volumes);
    pthread_mutex_lock(&k->lock);
    for (const struct kept *kept = k->volumes; kept; kept = kept->next) {
        busy |= kept->flush == KEPT_FLUSH_WANTED;
        if (kept->flushed)
            json_array_append(volumes, kept->flushed);
    }
    pthread_mutex_unlock(&k->lock);
    return busy;
}

/* A failover uses only the copies that the other nodes find listed, so the update has to reach them too. */
void replication_flush_await(struct replication *k, int64_t until_us)
{
    if (!k)
        return;
    json_auto_t *volumes = json_array();
    while (look(k, volumes) && clock_mono_us() < until_us)
        usleep(LOOK_US);
    until_us = MIN(until_us, clock_mono_us() + FINAL_MAX_US);
    for (size_t i = 0; i < json_array_size(volumes); i++)
        while (!client_is_final(k->watcher, json_array_get(volumes, i)) && clock_mono_us() < until_us)
            usleep(LOOK_US);
}

static void report_unsaved(struct replication *k, const char *name, const char *claim, const char *problem)
{
    mem_auto char *text =
        mem_printf("Node %s shuts down without a final copy of the volume of %s, so a failover "
                   "would lose its latest writes: %s",
                   k->node, claim, problem);
    json_auto_t *volume = NULL;
    make_printable(text);
    client_get(k->client, &keep_volumes, NULL, name, &volume, &(struct err){0});
    replication_event(k, name, volume, EVENT_WARNING, "VolumeNotKept", text);
}

size_t replication_flush_report(struct replication *k)
{
    json_auto_t *unsaved = json_array();
    if (!k)
        return 0;
    pthread_mutex_lock(&k->lock);
    for (struct kept *kept = k->volumes; kept; kept = kept->next) {
        make_printable(kept->flush_problem);
        if (kept->flushed)
            log_info("storage", "%s: the final copy of the volume of %s is on another node", kept->name,
                     kept->claim);
        else if (kept->flush != KEPT_FLUSH_NONE)
            json_array_append_new(unsaved,
                                  json_pack("{ss ss ss}", "name", kept->name, "claim", kept->claim, "problem",
                                            *kept->flush_problem ? kept->flush_problem : "the time ran out"));
    }
    pthread_mutex_unlock(&k->lock);
    for (size_t i = 0; i < json_array_size(unsaved); i++) {
        const json_t *item = json_array_get(unsaved, i);
        report_unsaved(k, json_str(item, "name"), json_str(item, "claim"), json_str(item, "problem"));
    }
    return json_array_size(unsaved);
}
