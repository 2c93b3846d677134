/* CronJobs, by whom they are worked on. That a time has come is told by the status: nobody waits for a
 * minute. */
#include "controllers_fixture.h"

static const struct client_resource cronjobs = {"batch", "v1", "cronjobs"}, jobs = {"batch", "v1", "jobs"};

static void create_cronjob(const char *schedule, const char *policy)
{
    create(&cronjobs, "default",
           jq("{'apiVersion':'batch/v1','kind':'CronJob','metadata':{'name':'tidy'},'spec':{'schedule':'%s',"
              "'concurrencyPolicy':'%s','jobTemplate':{'spec':{'template':{'spec':{'restartPolicy':'Never',"
              "'containers':[{'name':'c','image':'v1'}]}}}}}}",
              schedule, policy));
}

static void was_last_in(const char *time)
{
    patch(&cronjobs, "status", "default", "tidy", jq("{'status':{'lastScheduleTime':'%s'}}", time));
}

static size_t active(void)
{
    json_auto_t *cronjob = get(&cronjobs, "default", "tidy");
    return json_array_size(json_at(cronjob, "status", "active"));
}

static bool is_last(const char *time)
{
    json_auto_t *cronjob = get(&cronjobs, "default", "tidy");
    return !strcmp(json_str_or_empty(cronjob, "status", "lastScheduleTime"), time);
}

static void test_a_job_is_made_when_it_is_due(void **state)
{
    (void)state;
    create_cronjob("0 0 1 1 *", "Allow");
    assert_true(manager_settle(c.manager, 20000));
    assert_int_equal(count(&jobs, "default"), 0);
    was_last_in("2020-06-01T00:00:00Z");
    eventually(active() == 1);
    json_auto_t *made = list(&jobs, "default", NULL);
    assert_int_equal(json_array_size(made), 1);
    const char *minute = strrchr(kube_name(json_array_get(made, 0)), '-') + 1;
    assert_int_equal(atoll(minute) % 60, 0);
    eventually(has_event("SuccessfulCreate", "Created job tidy-") && count(&kube_pods, "default") == 1);

    /* Whoever finds it due again finds the same Job. */
    was_last_in("2020-06-01T00:00:00Z");
    eventually(!is_last("2020-06-01T00:00:00Z") && manager_settle(c.manager, 20000) && active() == 1);
    assert_int_equal(count(&jobs, "default"), 1);

    /* A user's copy of it, as kubectl replace --force creates it, is another Job. */
    json_auto_t *copy = json_deep_copy(json_array_get(made, 0)), *cronjob = get(&cronjobs, "default", "tidy");
    json_object_del(json_object_get(copy, "metadata"), "resourceVersion");
    json_object_set(copy, "spec", json_at(cronjob, "spec", "jobTemplate", "spec"));
    delete (&jobs, "default", kube_name(copy), "Background");
    struct client *user = api_local_client(c.api.server, "admin", api_masters, 2);
    assert_int_equal(client_create(user, &jobs, "default", copy, NULL, NULL), 0);
    api_local_client_free(user);
    json_auto_t *again = get(&jobs, "default", kube_name(copy));
    assert_string_not_equal(kube_uid(again), kube_uid(json_array_get(made, 0)));

    delete (&cronjobs, "default", "tidy", "Background");
    eventually(count(&jobs, "default") == 0 && count(&kube_pods, "default") == 0);
}

static const struct CMUnitTest tests[] = {
    CLUSTER_TEST(test_a_job_is_made_when_it_is_due),
};
UNIT_MAIN(tests)
