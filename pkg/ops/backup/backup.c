/* See backup.h. */
#include "backup/backup.h"

#include "backup/agent_requests.h"
#include "backup/catalog.h"
#include "backup/changes.h"
#include "backup/gaps_plan.h"
#include "backup/journal.h"
#include "backup/key.h"
#include "backup/point.h"
#include "backup/request.h"
#include "backup/round_internal.h"
#include "backup/run.h"
#include "backup/triggers.h"
#include "backup/volumes_plan.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/timefmt.h"
#include "base/worker.h"
#include "cgroup/pod_freeze.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ledger/restored.h"
#include "object/condition.h"
#include "pack/flow.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define CONDITION BACKUP_NODE_CONDITION
#define DAMAGED_CONDITION "BackupDamaged"
#define SECOND_US INT64_C(1000000)
#define MINUTE_US INT64_C(60000000)
#define PRUNE_US (1440 * MINUTE_US)
#define LAST_CHANGES_S 3
#define ROUND_ENDS_S 5
#define TRIGGER_US INT64_C(2000000) /* for the other pods of a drain */
#define AGENT_LOOK_US INT64_C(10000000)
#define POINT_US INT64_C(5000000)
#define LOOK_US 20000

enum part { OBJECTS, DATA, PARTS };
static const char *const part_names[] = {"objects", "volumes and images"};

struct backup {
    struct backup_setup setup; /* points to the copies that follow, which a round that hangs still has */
    struct backup_options options;
    char *data_dir, *node_name, *runtime_socket;
    struct journal *journal;
    struct reconciler *rounds;
    int request_fd; /* of `katena backup now`; -1: none */
    struct cri_runtime *runtime;
    atomic_bool give_up;
    atomic_bool interrupted; /* ends the round at hand: with give_up, or for the final round */
    bool abandoned;          /* a round has not ended in time */
    struct backup_triggers *triggers;
    atomic_bool triggered;
    _Atomic int64_t final_us; /* when the final round has to give up on the volumes; 0: none is wanted */
    atomic_bool finished;     /* that round is over, and has left its problems in unsaved */
    json_t *unsaved;
    struct round_agents *agents;
    struct agent_requests *requests;

    /* The rounds'. */
    struct repository vault;
    struct round_memory memory;
    json_t *agent_copies;  /* of struct round */
    json_t *absent_agents; /* likewise */
    int64_t round_us, prune_us, retry_us;

    pthread_mutex_t lock; /* for what follows, for the condition, and for round_hold_node */
    struct {
        struct deadline *deadline;
        int64_t since_us; /* it fails; 0: it does not */
        int64_t done_us;  /* the last success, by the wall clock; 0: none */
        bool tried, late;
        struct err why;
    } parts[PARTS];
};

/* ---- the condition ---- */

static int patch_condition(const struct backup_setup *s, json_t *condition)
{
    json_auto_t *patch = json_pack("{s{s[O]}}", "status", "conditions", condition);
    struct err err;
    int rc = client_patch(s->client, &kube_nodes, "status", NULL, s->node_name, CLIENT_PATCH_STRATEGIC, patch,
                          NULL, &err);
    if (rc && rc != ERR_NOT_FOUND)
        log_warn("backup", "cannot write the condition %s: %s", json_str_or_empty(condition, "type"),
                 err.message);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Why it is late, the caller's; NULL: it is not. */
static char *find_lateness(const struct backup *b)
{
    for (enum part which = OBJECTS; which < PARTS; which++) {
        const typeof(*b->parts) *part = &b->parts[which];
        if (!part->late && !deadline_missed(part->deadline))
            continue;
        return part->since_us ? mem_strdup(part->why.message)
                              : mem_printf("the backup of %s to %s has not finished in time",
                                           part_names[which], b->options.target);
    }
    return NULL;
}

/* Under the lock. Only when its status changes: it is a change to be backed up itself. */
static int show(struct backup *b)
{
    mem_auto char *late = find_lateness(b);
    const char *status = late ? "True" : "False";
    json_auto_t *node = NULL;
    struct err err;
    int rc = client_get(b->setup.client, &kube_nodes, NULL, b->setup.node_name, &node, &err);
    if (rc || !strcmp(kube_condition_status(node, CONDITION), status))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    const struct condition wanted = {CONDITION, late != NULL, late ? "BackupFails" : "BackupFollows",
                                     late ?: "the backup is up to date"};
    json_auto_t *condition =
        condition_stamp(condition_new(NULL, &wanted, clock_wall_us()), "lastHeartbeatTime", clock_wall_us());
    return patch_condition(&b->setup, condition);
}

static void remove_condition(const struct backup_setup *s, const char *type)
{
    json_auto_t *none = json_pack("{ss ss}", "type", type, "$patch", "delete");
    patch_condition(s, none);
}

/* Under the lock. The Node has this condition only while it is true. */
static void show_report(struct backup *b, const char *report)
{
    json_auto_t *node = NULL, *message = report ? catalog_text(report) : NULL;
    if (client_get(b->setup.client, &kube_nodes, NULL, b->setup.node_name, &node, &(struct err){0}))
        return;
    const json_t *shown = kube_condition(node, DAMAGED_CONDITION);
    if (shown && !report)
        remove_condition(&b->setup, DAMAGED_CONDITION);
    if (!report || json_equal(message, json_at(shown, "message")))
        return;
    const struct condition wanted = {DAMAGED_CONDITION, true, "CannotRepair", json_string_value(message)};
    json_auto_t *condition =
        condition_stamp(condition_new(shown, &wanted, clock_wall_us()), "lastHeartbeatTime", clock_wall_us());
    patch_condition(&b->setup, condition);
}

static void show_damage(struct backup *b)
{
    pthread_mutex_lock(&b->lock);
    if (!b->give_up && b->memory.unrepaired) /* a round has come far enough to know */
        show_report(b, b->memory.report);
    pthread_mutex_unlock(&b->lock);
}

static int on_deadline(void *backup)
{
    struct backup *b = backup;
    pthread_mutex_lock(&b->lock);
    int rc = b->give_up ? 0 : show(b);
    pthread_mutex_unlock(&b->lock);
    return rc;
}

/* A round may take until the next would be due, and a minute in any case. */
static void expect_round(struct backup *b, int64_t in_us)
{
    deadline_set(b->parts[DATA].deadline, clock_mono_us() + in_us + MAX(b->options.every_us, MINUTE_US));
}

/* Under the lock. What has worked before, and nobody waits for, may fail for a minute. */
static void record(struct backup *b, enum part which, const struct err *failure, bool awaited)
{
    int64_t now_us = clock_mono_us();
    typeof(*b->parts) *part = &b->parts[which];
    if (failure && !part->since_us)
        log_warn("backup", "%s are not backed up: %s", part_names[which], failure->message);
    if (!failure && (part->since_us || !part->tried))
        log_info("backup", "%s are backed up to %s", part_names[which], b->options.target);
    if (failure)
        part->why = *failure;
    else if (which == DATA)
        expect_round(b, b->options.every_us);
    part->since_us = failure ? part->since_us ?: now_us : 0;
    part->late = failure && (part->late || awaited || !part->tried || now_us - part->since_us >= MINUTE_US);
    part->done_us = failure ? part->done_us : clock_wall_us();
    part->tried = true;
}

static void note(struct backup *b, enum part which, const struct err *failure, bool awaited)
{
    pthread_mutex_lock(&b->lock);
    if (!b->give_up) {
        record(b, which, failure, awaited);
        show(b);
    }
    pthread_mutex_unlock(&b->lock);
}

static void on_journal(void *backup, const struct err *failure)
{
    note(backup, OBJECTS, failure, false);
}

/* ---- rounds ---- */

static int write_point(struct backup *b, struct round *round, int64_t after_us, struct err *err)
{
    json_auto_t *still = json_object();
    if (chunks_list(&b->vault, still, err))
        return err->code;
    size_t found = json_object_size(still);
    json_object_update(still, round->chunks.stored);
    if (json_object_size(still) > found)
        return err_set(err, ERR_CONFLICT, "files disappeared from the backup while it was being written");
    int64_t time_us = MAX(journal_time(b->journal), after_us + 1);
    return repository_put_json(&b->vault, repository_numbered(POINTS, time_us).text, round->point, err);
}

/* The point before is read each time, since the disk may be another one now. */
static int make_point(struct backup *b, struct round *round, struct err *err)
{
    json_auto_t *restored = NULL, *before = NULL;
    numbers_auto struct numbers times = {0};
    int64_t before_us;
    json_decref(round->point);
    round->point = NULL;
    json_object_clear(round->chunks.stored);
    json_object_clear(round->damaged);
    json_object_clear(round->problems);
    if (restored_load(&restored, b->setup.data_dir, err) ||
        repository_numbers(&b->vault, POINTS, &times, err))
        return err->code;
    int64_t newest_us = numbers_until(&times, INT64_MAX);
    int rc = point_load_restored(&b->vault, INT64_MAX, restored, &before, &before_us, err);
    if ((rc && rc != ERR_CORRUPT) || chunks_list(&b->vault, round->chunks.stored, err) ||
        round_find_damage(round, err))
        return err->code;
    round->point = json_deep_copy(before) ?: json_object();
    json_auto_t *orders = round_agents_begin(round);
    if (!round->final && !round->only_agents)
        round_folders(round);
    if (b->runtime && !round->final && !round->only_agents)
        round_images(round);
    if (b->runtime && (round->final || !round->only_agents))
        round_volumes(round);
    round_agents_end(round, orders);
    if (json_equal(round->point, before) && before_us == newest_us)
        return 0;
    return write_point(b, round, MAX(newest_us, json_int_or(0, restored, "data", "time")), err);
}

/* Damage that a round comes across on its way may be in what it has taken over, so it is repeated once. */
static int make_intact_point(struct backup *b, struct round *round, struct err *err)
{
    int rc = make_point(b, round, err) ?: round_settle_damage(round, err);
    return rc == ERR_STALE ? make_point(b, round, err) ?: round_settle_damage(round, err) : rc;
}

static void prune(struct backup *b, struct round *round)
{
    int64_t keep_us = b->setup.options->keep_us;
    struct err err;
    if (clock_mono_us() < b->prune_us)
        return;
    b->prune_us = clock_mono_us() + MIN(keep_us, PRUNE_US);
    json_auto_t *in_use = round_agents_tags(b->agents);
    if (runs_prune(&b->vault, keep_us, &err) || changes_prune(&b->vault, keep_us, &err) ||
        points_prune(&b->vault, keep_us, in_use, &err)) {
        err_wrap(&err, "cannot remove backups that are older than backup-keep");
        if (!b->interrupted)
            log_warn("backup", "%s", err.message);
        round_failed(round, &err);
    } else if (repository_purge(&b->vault, clock_wall_us() - keep_us, &err) && !b->interrupted) {
        log_warn("backup", "old versions stay in the bucket, so give it a lifecycle rule: %s", err.message);
    }
}

static int claim(struct backup *b, struct round *round, struct err *err)
{
    if (round_hold_node(round, err))
        return err->code;
    mem_auto char *cluster = backup_key_check(&b->setup, err) ? NULL : journal_cluster(&b->setup, err);
    round_release_node(round);
    return cluster ? repository_claim(&b->vault, cluster, err) : err->code;
}

/* Pruning needs no room, and is the way out when the target is full. */
static void fill_round(struct backup *b, struct round *round, json_t *gaps)
{
    struct err err;
    int rc = claim(b, round, &err);
    bool claimed = !rc;
    if ((rc = rc ?: make_intact_point(b, round, &err)))
        round_failed_for_all(round, &err);
    int left_s = round->final ? (int)MAX((*round->final_us - clock_mono_us()) / SECOND_US, 1) : 0;
    if (claimed && journal_sync(b->journal, left_s, &err))
        round_failed(round, &err);
    if (!claimed || round->final || round->only_agents)
        return;
    if (!rc && round_report_gaps(round, gaps, &err))
        round_failed(round, &err);
    prune(b, round);
}

/* Unless it is due, it copies only the agents that have asked. If a shutdown interrupts it, it leaves them
 * and the copies that it has taken to the final round. */
static int make_round(struct backup *b, bool due, bool requested, json_t *gaps, struct err *err)
{
    json_auto_t *askers = agent_requests_take(b->requests), *outcomes = json_object();
    json_auto_t *stored = json_object(), *damaged = json_object(), *problems = json_object();
    pthread_mutex_lock(&b->lock);
    int64_t final_us = b->final_us;
    b->interrupted = b->give_up;
    pthread_mutex_unlock(&b->lock);
    struct round round = {.setup = &b->setup,
                          .runtime = b->runtime,
                          .stop_fd = reconciler_stop_fd(b->rounds),
                          .node_lock = &b->lock,
                          .chunks = {.vault = &b->vault, .stored = stored, .deadline_us = final_us},
                          .problems = problems,
                          .requested = requested,
                          .final = final_us,
                          .final_us = &b->final_us,
                          .agents = b->agents,
                          .only_agents = due && !final_us ? NULL : askers,
                          .agent_copies = b->agent_copies,
                          .agent_outcomes = outcomes,
                          .absent_agents = b->absent_agents,
                          .memory = &b->memory,
                          .damaged = damaged};
    fill_round(b, &round, gaps);
    if (b->interrupted && !b->give_up) {
        agent_requests_put_back(b->requests, askers);
    } else {
        agent_requests_answer(b->requests, askers, outcomes, json_str(problems, ROUND_ALL_VOLUMES));
        json_object_clear(b->agent_copies);
    }
    json_decref(round.point);
    if (round.final) {
        b->unsaved = json_incref(problems);
        b->finished = true;
    }
    *err = round.failure;
    return err->code;
}

static void on_trigger(void *backup)
{
    struct backup *b = backup;
    b->triggered = true;
    reconciler_wake(b->rounds);
}

static bool is_connected(const struct backup *b, const char *agent)
{
    json_auto_t *node = NULL;
    client_get(b->setup.client, &kube_nodes, NULL, agent, &node, &(struct err){0});
    return kube_annotation(node, AGENT_SERVER);
}

/* A volume that has no copy only because its agent was away does not wait for the next regular round. */
static void look_for_absent_agents(struct backup *b)
{
    const char *agent;
    json_t *unused;
    json_object_foreach(b->absent_agents, agent, unused)
    {
        if (is_connected(b, agent))
            b->round_us = clock_mono_us();
    }
}

static int64_t pass(void *arg)
{
    struct backup *b = arg;
    flow_auto_fd int asker = b->request_fd < 0 ? -1 : accept4(b->request_fd, NULL, NULL, SOCK_CLOEXEC);
    if (b->finished)
        return RECONCILE_NEVER;
    if (atomic_exchange(&b->triggered, false))
        b->round_us = MIN(b->round_us, clock_mono_us() + TRIGGER_US);
    look_for_absent_agents(b);
    int64_t early_us = b->round_us - clock_mono_us(), every_us = b->setup.options->every_us;
    struct err err;
    if (asker < 0 && early_us > 0 && !b->final_us) {
        if (!agent_requests_waiting(b->requests))
            return json_object_size(b->absent_agents) ? MIN(early_us, AGENT_LOOK_US) : early_us;
        make_round(b, false, false, NULL, &err);
        return 0;
    }
    json_auto_t *gaps = json_array();
    json_object_clear(b->absent_agents);
    int rc = make_round(b, true, asker >= 0, gaps, &err);
    if (!b->interrupted)
        note(b, DATA, rc ? &err : NULL, asker >= 0);
    show_damage(b);
    if (asker >= 0)
        backup_request_answer(asker, rc ? &err : NULL, gaps);
    b->retry_us = rc ? worker_backoff(b->retry_us, MIN(MINUTE_US, every_us), every_us) : 0;
    b->round_us = clock_mono_us() + (b->retry_us ?: every_us);
    mem_trim();
    return 0;
}

/* ---- being asked ---- */

json_t *backup_state(struct backup *b)
{
    char time[TIMEFMT_MAX];
    pthread_mutex_lock(&b->lock);
    mem_auto char *late = find_lateness(b);
    int64_t done_us = b->parts[DATA].done_us;
    pthread_mutex_unlock(&b->lock);
    timefmt_micro(time, done_us);
    return json_pack("{so ss ss so* ss*}", "target", catalog_text(b->options.target), "keep",
                     b->options.keep ?: BACKUP_KEEP_DEFAULT, "every",
                     b->options.every ?: BACKUP_EVERY_DEFAULT, "late", late ? catalog_text(late) : NULL,
                     "lastCopy", done_us ? time : NULL);
}

int64_t backup_ahead_us(struct backup *b)
{
    return journal_time(b->journal) - clock_wall_us();
}

int backup_flush(struct backup *b, struct err *err)
{
    return journal_sync(b->journal, LAST_CHANGES_S, err);
}

/* ---- the final round ---- */

/* "NAMESPACE/CLAIM" for each volume that this node backs up, the caller's. */
static json_t *own_volumes(const struct backup *b)
{
    static const struct client_resource resource = {"", "v1", "persistentvolumes"};
    json_auto_t *node = NULL, *volumes = NULL;
    json_t *claims = json_object(), *volume;
    struct err err;
    size_t i;
    if (client_get(b->setup.client, &kube_nodes, NULL, b->node_name, &node, &err) ||
        client_list(b->setup.client, &resource, NULL, NULL, NULL, &volumes, &err))
        log_warn("backup", "the node shuts down without a final backup of its volumes: %s", err.message);
    json_array_foreach(volumes, i, volume)
    {
        const json_t *claim = json_at(volume, "spec", "claimRef");
        if (claim && backup_takes_volume(volume, node))
            json_object_set_new(claims, kube_name(volume),
                                json_sprintf("%s/%s", json_str_or_empty(claim, "namespace"),
                                             json_str_or_empty(claim, "name")));
    }
    return claims;
}

void round_log_final(const char *claim, const char *problem)
{
    if (problem)
        log_warn("backup", "the node shuts down without a final backup of the volume of %s: %s", claim,
                 problem);
    else
        log_info("backup", "the volume of %s has its final backup", claim);
}

/* A round that is uploading or pruning ends at once, and its chunks stay for the final one. That gives up on
 * the volumes early enough to write a point with those that it has. */
void backup_finish(struct backup *b, int64_t until_us)
{
    json_auto_t *claims = own_volumes(b);
    const char *volume;
    json_t *claim;
    if (!json_object_size(claims))
        return;
    pthread_mutex_lock(&b->lock);
    b->final_us = until_us - MIN((until_us - clock_mono_us()) / 4, POINT_US);
    b->interrupted = true;
    pthread_mutex_unlock(&b->lock);
    journal_hurry(b->journal);
    reconciler_wake(b->rounds);
    while (!b->finished && clock_mono_us() < until_us)
        usleep(LOOK_US);
    bool finished = b->finished;
    json_object_foreach(claims, volume, claim)
    {
        const char *problem = !finished ? "the time ran out" : json_str(b->unsaved, volume) ?: json_str(b->unsaved, ROUND_ALL_VOLUMES);
        round_log_final(json_or_empty_(claim), problem);
    }
}

/* ---- start and end ---- */

bool backup_concerns(const struct backup_options *options, const char *data_dir)
{
    mem_auto char *path = mem_printf("%s/" BACKUP_SOCKET, data_dir);
    return options->target || !access(path, F_OK);
}

static void switch_off(const struct backup_setup *setup)
{
    mem_auto char *path = mem_printf("%s/" BACKUP_SOCKET, setup->data_dir);
    remove_condition(setup, CONDITION);
    remove_condition(setup, DAMAGED_CONDITION);
    round_withdraw_gaps(setup->client);
    unlink(path);
}

static void copy_setup(struct backup *b, const struct backup_setup *setup)
{
    b->setup = *setup;
    b->options = *setup->options;
    b->options.limited_by = setup->rpc;
    b->setup.options = &b->options;
    b->setup.data_dir = b->data_dir = mem_strdup(setup->data_dir);
    b->setup.node_name = b->node_name = mem_strdup(setup->node_name);
    b->setup.runtime = b->runtime_socket = mem_strdup(setup->runtime);
}

struct backup *backup_start(const struct backup_setup *setup)
{
    if (!setup->options->target) {
        switch_off(setup);
        return NULL;
    }
    struct backup *b = mem_zalloc(sizeof(*b));
    int64_t first_us = MIN(MINUTE_US, setup->options->every_us); /* pods start first */
    copy_setup(b, setup);
    b->runtime = setup->runtime ? cri_connect(setup->runtime) : NULL;
    b->round_us = clock_mono_us() + first_us;
    pthread_mutex_init(&b->lock, NULL);
    for (enum part which = OBJECTS; which < PARTS; which++)
        b->parts[which].deadline = deadline_new("Backup", part_names[which], on_deadline, b);
    expect_round(b, first_us);
    repository_open(&b->vault, &b->options, b->node_name, &b->interrupted);
    b->journal = journal_start(&b->setup, &b->give_up, b->parts[OBJECTS].deadline, on_journal, b);
    b->agent_copies = json_object();
    b->absent_agents = json_object();
    b->agents = round_agents_new(&b->setup, &b->give_up);
    b->rounds = reconciler_new(&(struct reconciler_options){
        "backup-data", setup->client, .node_name = b->node_name, .arg = b, .pass = pass, .resident = true});
    b->request_fd = backup_request_listen(setup->data_dir);
    if (b->request_fd < 0)
        log_warn("backup", "cannot listen for `katena backup now`: %s", strerror(errno));
    b->requests = agent_requests_start(b->setup.rpc, b->rounds);
    reconciler_set_fd(b->rounds, b->request_fd);
    reconciler_wake(b->rounds);
    if (b->runtime)
        b->triggers = backup_triggers_start(b->rounds, b->node_name, on_trigger, b);
    return b;
}

/* Calls to the target end when they are given up; those on a volume's file system may not. */
static void stop_rounds(struct backup *b)
{
    b->abandoned = !reconciler_interrupt(b->rounds, clock_mono_us() + ROUND_ENDS_S * INT64_C(1000000));
    if (!b->abandoned)
        return;
    log_warn("backup", "a volume backup does not finish, and is abandoned");
    pod_thaw_left(b->data_dir);
}

void backup_stop(struct backup *b)
{
    struct err err;
    if (!b)
        return;
    agent_requests_stop(b->requests);
    backup_triggers_stop(b->triggers);
    if (backup_flush(b, &err))
        log_warn("backup", "the last changes are not backed up: %s", err.message);
    pthread_mutex_lock(&b->lock);
    b->give_up = b->interrupted = true;
    pthread_mutex_unlock(&b->lock);
    if (b->runtime)
        cri_abort(b->runtime);
    journal_stop(b->journal);
    stop_rounds(b);
    round_agents_stop(b->agents);
    for (enum part which = OBJECTS; which < PARTS; which++)
        deadline_free(b->parts[which].deadline);
}

static void *release(void *backup)
{
    struct backup *b = backup;
    reconciler_free(b->rounds);
    round_agents_free(b->agents);
    agent_requests_free(b->requests);
    journal_free(b->journal);
    flow_close(&b->request_fd);
    repository_close(&b->vault);
    round_memory_free(&b->memory);
    json_decref(b->unsaved);
    json_decref(b->agent_copies);
    json_decref(b->absent_agents);
    if (b->runtime)
        cri_disconnect(b->runtime);
    pthread_mutex_destroy(&b->lock);
    free(b->data_dir);
    free(b->node_name);
    free(b->runtime_socket);
    free(b);
    return NULL;
}

void backup_free(struct backup *b)
{
    struct err err;
    if (b && !b->abandoned)
        release(b);
    else if (b && thread_start(NULL, THREAD("backup-release"), release, b, &err))
        log_warn("backup", "%s", err.message);
}
