/* See components.h. */
#include "aggregator/aggregator.h"
#include "cluster/advertise.h"
#include "context/compiled.h"
#include "context/consistency.h"
#include "context/custom_kinds.h"
#include "context/node_events.h"
#include "context/partition_state.h"
#include "https/pool.h"
#include "merge/replayer.h"
#include "request/renewals.h"
#include "request/verbs.h"
#include "watch/list_count.h"
#include "watch/list_index.h"

#include "admission/allocate.h"
#include "admission/quotas.h"
#include "base/mem.h"
#include "cluster/bootstrap.h"
#include "merge/report/report.h"
#include "request/revocations.h"
#include "server/components.h"
#include "watch/await.h"

#include <sodium.h>

int api_verbs_start(struct api_server *server, struct err *err)
{
    if (sodium_init() < 0)
        return err_set(err, ERR_INTERNAL, "cannot initialize libsodium");
    struct api_verbs *verbs = mem_zalloc(sizeof(*verbs));
    pthread_mutex_init(&verbs->lock, NULL);
    pthread_cond_init(&verbs->idle, NULL);
    server->verbs = verbs;
    verbs->revocations = revocations_start(server->ledger); /* before the dispatcher ends any stream */
    server->kinds = kinds_new();
    server->own_outside = https_pool_new();
    server->outside = https_pool_new();
    server->compiled = compiled_cache_new();
    int rc = custom_kinds_start(server, err);
    server->counts = list_counts_new();
    server->indexes = list_indexes_new();
    server->awaits = awaits_new(server->ledger);
    server->quotas = quotas_new();
    server->events = api_events_start(server->ledger);
    api_events_add(server, awaits_on_event, server->awaits);
    if (!rc)
        rc = api_partition_start(server, err);
    server->allocator = allocator_new(server->service_cidr, err);
    if (!rc)
        rc = server->allocator ? dispatcher_start(server, err) : err->code;
    if (!rc) {
        renewals_start(server);
        rc = bootstrap_run(server, err);
    }
    if (!rc) {
        consistency_start(server); /* after the bootstrap, since a start must not fail for want of a quorum */
        renewals_recover(server);
        merges_start(server);
        rc = replayer_start(server, err);
    }
    if (!rc)
        advertise_start(server);
    if (rc)
        api_verbs_stop(server);
    else
        renewals_await_sure(server);
    return rc;
}

void api_verbs_quiesce(struct api_server *server)
{
    awaits_stop(server->awaits);
    dispatcher_end_waits(server);
    https_pool_stop(server->own_outside);
    https_pool_stop(server->outside);
}

void api_verbs_stop(struct api_server *server)
{
    struct api_verbs *verbs = server->verbs;
    if (!verbs)
        return;
    api_verbs_quiesce(server);
    aggregator_stop(server);
    advertise_stop(server);
    replayer_stop(server);
    merges_stop(server);
    pthread_mutex_lock(&verbs->lock);
    while (verbs->calls > 0)
        pthread_cond_wait(&verbs->idle, &verbs->lock);
    pthread_mutex_unlock(&verbs->lock);
    consistency_stop(server);
    api_partition_stop(server);
    renewals_stop(server);
    dispatcher_stop(server);
    renewals_free(server);
    custom_kinds_stop(server);
    api_events_remove(server, awaits_on_event, server->awaits);
    api_events_stop(server->events);
    server->events = NULL;
    api_partition_free(server);
    awaits_free(server->awaits);
    https_pool_free(server->own_outside);
    https_pool_free(server->outside);
    compiled_cache_free(server->compiled);
    quotas_free(server->quotas);
    allocator_free(server->allocator);
    list_counts_free(server->counts);
    list_indexes_free(server->indexes);
    revocations_free(verbs->revocations);
    pthread_mutex_destroy(&verbs->lock);
    pthread_cond_destroy(&verbs->idle);
    free(verbs);
    server->verbs = NULL;
    kinds_free(server->kinds);
    server->kinds = NULL;
}
