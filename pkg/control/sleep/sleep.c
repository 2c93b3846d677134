/* See sleep.h. */
#include "sleep/sleep_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/condition.h"
#include "helpers/agent_protocol.h"
#include "proxy/on_demand.h"

#include <string.h>
#include <unistd.h>

json_t *sleeper_with_condition(const json_t *workload, const char *reason, const char *message)
{
    const struct condition condition = {SLEEP_CONDITION, !strcmp(reason, SLEEP_IDLE), reason, message};
    json_auto_t *copy = json_copy((json_t *)workload);
    json_object_set_new(copy, "status", json_deep_copy(json_at(workload, "status")));
    return condition_set(copy, &condition, clock_wall_us()) ? json_incref(copy) : NULL;
}

void sleeper_log_failure(const json_t *workload, const struct err *err)
{
    if (err->code != ERR_CONFLICT && err->code != ERR_NOT_FOUND && err->code != ERR_UNAVAILABLE)
        log_warn("sleep", "cannot update %s %s/%s: %s", sleep_cache_resource(workload)->resource,
                 kube_namespace(workload), kube_name(workload), err->message);
}

int sleeper_set_condition(struct sleeper *s, const json_t *workload, const char *reason, const char *message)
{
    json_auto_t *copy = sleeper_with_condition(workload, reason, message);
    struct err err;
    if (!copy ||
        !client_update(s->options.writer, sleep_cache_resource(workload), "status", copy, NULL, &err))
        return 0;
    sleeper_log_failure(workload, &err);
    return err.code;
}

void sleeper_wake_activator(struct sleeper *s)
{
    if (s->started_us && s->options.proxy)
        reconciler_wake(s->activator);
}

static void wake_workers(void *arg)
{
    struct sleeper *s = arg;
    sleeper_wake_activator(s);
    if (s->started_us)
        reconciler_wake(s->idler);
}

static void cache_changed(void *arg)
{
    struct sleeper *s = arg;
    atomic_compare_exchange_strong(&s->started_us, &(int64_t){0}, clock_mono_us());
    wake_workers(s);
}

static struct reconciler *reconciler_of(struct sleeper *s, const char *name, int64_t (*pass)(void *sleeper))
{
    return reconciler_new(
        &(struct reconciler_options){name, s->options.reader, .arg = s, .pass = pass, .resident = true});
}

struct sleeper *sleeper_start(const struct sleeper_options *options)
{
    struct sleeper *s = mem_alloc(sizeof(*s));
    *s = (struct sleeper){.options = *options,
                          .queue.fd = -1,
                          .parser.command = SLEEP_PARSER_COMMAND,
                          .used = json_object(),
                          .gates = json_object()};
    pthread_mutex_init(&s->lock, NULL);
    s->idler = reconciler_of(s, "idler", idler_pass);
    s->activator = reconciler_of(s, "activator", activator_pass);
    s->waker = reconciler_of(s, "waker", options->server ? remote_wake_pass : waker_pass);
    if (options->proxy)
        proxy_follow_on_demand(options->proxy, wake_workers, s);
    s->cache = sleep_cache_new(s->idler, cache_changed, s);
    if (options->server) {
        sleep_cache_watch_on_demand(s->cache);
    } else {
        sleep_cache_watch_triggers(s->cache);
        peer_rpc_serve(options->peers, AGENT_WAKE_SERVICE, remote_wake_serve, s);
    }
    peer_rpc_serve(options->peers, SLEEP_RPC, activity_serve, s);
    return s;
}

void sleeper_stop(struct sleeper *s)
{
    reconciler_stop(s->idler);
    reconciler_stop(s->activator);
    reconciler_stop(s->waker);
    peer_rpc_withdraw(s->options.peers, SLEEP_RPC);
    if (!s->options.server)
        peer_rpc_withdraw(s->options.peers, AGENT_WAKE_SERVICE);
    if (s->options.proxy)
        proxy_follow_on_demand(s->options.proxy, NULL, NULL);
    sleep_cache_free(s->cache);
    if (s->queue.fd >= 0)
        close(s->queue.fd);
    sandbox_helper_end(&s->parser);
    held_packets_free(&s->held);
    reconciler_free(s->idler);
    reconciler_free(s->activator);
    reconciler_free(s->waker);
    json_decref(s->due);
    json_decref(s->paths);
    json_decref(s->postponed);
    json_decref(s->wakes);
    json_decref(s->used);
    json_decref(s->gates);
    json_decref(s->waiting);
    pthread_mutex_destroy(&s->lock);
    free(s);
}
