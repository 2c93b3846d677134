/*
 * For requests of outside clients in the middle of a reorg, while the objects that they depend on (guards)
 * are rolled back and have not been replayed.
 */
#ifndef KATENA_TEST_SWITCH_GUARDS_H
#define KATENA_TEST_SWITCH_GUARDS_H

#include "api_switch.h"

#include "base/clock.h"
#include "merge/replayer.h"
#include "watch/await.h"

#define NAMED(name) "\"metadata\":{\"name\":\"" name "\"}"
#define POD(name) "{" NAMED(name) ",\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}"
#define HOUR_US (3600 * 1000000LL)

static struct api_switch *t;

static inline int set_up(void **state)
{
    switch_set_up(state);
    t = *state;
    awaits_set_patience(t->loser->server->awaits, 0);
    return 0;
}

static inline void make(const char *resource, const char *namespace, const char *body)
{
    api_do(t->loser, 201, API_CREATE, resource, namespace, "", body);
}

static inline void merge(const char *resource, const char *namespace, const char *name, const char *body)
{
    t->loser->extra.content_type = "application/merge-patch+json";
    api_do(t->loser, 200, API_PATCH, resource, namespace, name, body);
}

/* The loser goes over to the other branch, holds the switch, and brings nothing back. */
static inline void undo(void)
{
    switch_write_elsewhere(t, t->winner);
    assert_true(cluster_wait(switch_is_won, t->cluster, NULL));
    replayer_stop(t->loser->server);
    atomic_store(&t->loser->ledger->versions_later, true);
    cluster_link_all(t->cluster, 0, true);
    assert_true(cluster_wait(cluster_agrees, t->cluster, NULL));
}

static inline void bring_back(void)
{
    struct err err;
    assert_int_equal(replayer_start(t->loser->server, &err), 0);
    assert_true(cluster_wait(api_cluster_rests, t->cluster, t->api));
}

static inline void end_hold(struct ledger *ledger, void *arg)
{
    (void)arg;
    ledger_hold_check(ledger, clock_mono_us(), true);
}

static inline bool nothing_is_displaced(struct cluster *cluster, void *arg)
{
    (void)cluster;
    (void)arg;
    return !ledger_may_displace(t->loser->ledger, ledger_placings(t->loser->ledger));
}

/* After end_hold, the switch has been told already, so that says nothing about the replayed objects. */
static inline void bring_back_after_hold(void)
{
    bring_back();
    assert_true(cluster_wait(nothing_is_displaced, t->cluster, NULL));
}

static inline struct api_request request_of(enum api_verb verb, const char *resource, const char *namespace,
                                            const char *name, const char *body)
{
    return (struct api_request){.user = t->loser->user,
                                .verb = verb,
                                .kind = api_kind(resource),
                                .subresource = "",
                                .namespace = namespace,
                                .name = name,
                                .body = body,
                                .body_len = body ? strlen(body) : 0,
                                .grace_period_s = -1};
}

static inline void expect(int status, struct api_request request)
{
    struct api_response *response = api_run(t->loser->server, &request);
    if (response->status != status)
        fail_msg("status %d, not %d: %s", response->status, status, buf_str(&response->body));
    if (status == 429 && strstr(buf_str(&response->body), "merging histories"))
        assert_int_equal(response->retry_after_s, 1);
    api_response_free(response);
}

/* Without patience it is turned away. With patience it waits, and is then answered as without a switch. */
static inline void expect_after_switch(int status, struct api_request request)
{
    struct api_waiting w = {.lock = PTHREAD_MUTEX_INITIALIZER, .ready = PTHREAD_COND_INITIALIZER};
    undo();
    expect(429, request);
    awaits_set_patience(t->loser->server->awaits, HOUR_US);
    api_handle(t->loser->server, &request, api_waiting_done, &w);
    pthread_mutex_lock(&w.lock);
    assert_null(w.response);
    pthread_mutex_unlock(&w.lock);
    bring_back();
    pthread_mutex_lock(&w.lock);
    while (!w.response)
        pthread_cond_wait(&w.ready, &w.lock);
    pthread_mutex_unlock(&w.lock);
    assert_true(w.response->retry);
    api_response_free(w.response);
    expect(status, request);
}

static inline struct api_request new_pod(const char *namespace)
{
    return request_of(API_CREATE, "pods", namespace, "", POD("p"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, switch_tear_down)

#endif
