/* Which addresses the endpoints of the kubernetes Service have, with nodes of different ports. */
#include "api_fixture.h"

#include "cluster/endpoints.h"
#include "codec/json.h"

#include <stdio.h>
#include <string.h>

/* Every address stays but those that begin with this. */
static bool stays(void *arg, const char *ip, int port)
{
    const char *gone = arg;
    (void)port;
    return !*gone || strncmp(ip, gone, strlen(gone)) != 0;
}

/* "NAME:PORT=IP,IP NAME:PORT=IP", both ways. */
static json_t *parse(const char *text)
{
    char *copy = strdup(text), *save = NULL, *save_ip = NULL;
    json_t *lists = json_array();
    for (char *list = strtok_r(copy, " ", &save); list; list = strtok_r(NULL, " ", &save)) {
        char *port = strchr(list, ':'), *ips = strchr(list, '=');
        *port++ = *ips++ = '\0';
        json_t *values = json_array();
        for (char *ip = strtok_r(ips, ",", &save_ip); ip; ip = strtok_r(NULL, ",", &save_ip))
            json_array_append_new(values, json_string(ip));
        json_array_append_new(lists,
                              json_pack("{s:s, s:i, s:o}", "name", list, "port", atoi(port), "ips", values));
    }
    free(copy);
    return lists;
}

static void format(char *out, size_t size, const json_t *lists)
{
    size_t i, k, n = 0;
    const json_t *list, *ip;
    *out = '\0';
    json_array_foreach(lists, i, list)
    {
        n += (size_t)snprintf(out + n, size - n, "%s%s:%d", i ? " " : "", json_str_or_empty(list, "name"),
                              (int)json_int_or(0, list, "port"));
        json_array_foreach(json_at(list, "ips"), k, ip) n +=
            (size_t)snprintf(out + n, size - n, "%c%s", k ? ',' : '=', json_string_value(ip));
    }
}

static void check(const char *before, const char *own, int port, const char *gone, const char *after)
{
    char got[512];
    const struct endpoints_view view = {own, port, stays, (void *)gone};
    json_auto_t *lists = parse(before), *plan = endpoints_plan(lists, &view);
    format(got, sizeof(got), plan);
    assert_string_equal(got, after);
    /* What is as it should be is left alone. */
    json_auto_t *again = endpoints_plan(plan, &view);
    assert_true(json_equal(again, plan));
}

static void test_one_port(void **state)
{
    (void)state;
    check("", "a", 1, "", "kubernetes:1=a");
    check("kubernetes:1=b", "a", 1, "", "kubernetes:1=b,a");
    check("kubernetes:1=b,a,c", "a", 1, "b", "kubernetes:1=a,c");
    check("kubernetes:1=a,b", "a", 1, "a", "kubernetes:1=a,b"); /* a node does not take itself out */
    check("kubernetes:1=b", "", 1, "", "kubernetes:1=b");
    check("kubernetes:1=b", "", 1, "b", "");
}

static void test_another_port(void **state)
{
    (void)state;
    check("kubernetes:1=b", "a", 2, "", "kubernetes:1=b kubernetes-2:2=a");
    check("kubernetes:1=b kubernetes-2:2=c", "a", 2, "", "kubernetes:1=b kubernetes-2:2=c,a");
    check("kubernetes:1=b kubernetes-2:2=a", "b", 1, "", "kubernetes:1=b kubernetes-2:2=a");
    check("kubernetes:1=b kubernetes-2:2=a", "b", 1, "a", "kubernetes:1=b");
    check("kubernetes-2:2=a", "b", 1, "", "kubernetes-2:2=a kubernetes:1=b");
}

/* The Service's own slice goes to another port when nobody is in it any more. */
static void test_port_changes(void **state)
{
    (void)state;
    check("kubernetes:1=b", "a", 2, "b", "kubernetes:2=a");
    check("kubernetes:1=b kubernetes-2:2=a", "a", 2, "b", "kubernetes-2:2=a");
}

static void test_listed_twice(void **state)
{
    (void)state;
    check("kubernetes:1=a,b,a kubernetes-1:1=b,c", "a", 1, "", "kubernetes:1=a,b kubernetes-1:1=c");
    check("kubernetes:1=a kubernetes-2:2=a", "a", 1, "", "kubernetes:1=a kubernetes-2:2=a");
}

/* What a node that is gone has left, and a list that is somebody else's. */
static void test_slices_of_the_gone_are_deleted(void **state)
{
    (void)state;
    struct api_fixture f;
    struct err err;
    static const char slice[] =
        "{\"metadata\":{\"name\":\"%s\",\"labels\":{\"kubernetes.io/service-name\":\"kubernetes\"}},"
        "\"addressType\":\"IPv4\",\"endpoints\":[{\"addresses\":[\"192.0.2.9\"]}],"
        "\"ports\":[{\"name\":\"https\",\"port\":7443}]}";
    api_fixture_open(&f);
    mem_auto char *gone = mem_printf(slice, "kubernetes-7443"),
                  *other = mem_printf(slice, "kubernetes-other");
    api_do(&f, 201, API_CREATE, "endpointslices", "default", "", gone);
    api_do(&f, 201, API_CREATE, "endpointslices", "default", "", other);
    if (endpoints_refresh(f.server, ENDPOINTS_MEMBERS, &err))
        fail_msg("%s", err.message);
    api_do(&f, 404, API_GET, "endpointslices", "default", "kubernetes-7443", NULL);
    api_do(&f, 200, API_GET, "endpointslices", "default", "kubernetes-other", NULL);
    api_do(&f, 200, API_GET, "endpointslices", "default", "kubernetes", NULL);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_one_port),
    cmocka_unit_test(test_another_port),
    cmocka_unit_test(test_port_changes),
    cmocka_unit_test(test_listed_twice),
    cmocka_unit_test(test_slices_of_the_gone_are_deleted),
};

UNIT_MAIN(tests)
