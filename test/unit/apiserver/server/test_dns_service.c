/* The Service that holds the address of the cluster's DNS, where it may. */
#include "api_fixture.h"

#define ADDRESS "10.43.0.10"

static void start_again(struct api_fixture *f)
{
    api_fixture_end(f);
    f->dns_address = ADDRESS;
    api_fixture_serve(f);
}

static void assert_address(struct api_fixture *f, const char *wanted)
{
    json_t *service = api_ok(f, 200, API_GET, "services", "kube-system", "kube-dns", NULL);
    assert_string_equal(json_str_or_empty(service, "spec", "clusterIP"), wanted);
    json_decref(service);
}

/* Somebody's own Service has the address, as it may have in a cluster of the first release. */
static void test_address_is_taken(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 404, API_GET, "services", "kube-system", "kube-dns", NULL);
    api_do(&f, 201, API_CREATE, "services", "default", "",
           "{\"metadata\":{\"name\":\"web\"},\"spec\":{\"clusterIP\":\"" ADDRESS
           "\",\"ports\":[{\"port\":80}]}}");
    start_again(&f);
    api_do(&f, 404, API_GET, "services", "kube-system", "kube-dns", NULL);
    api_do(&f, 200, API_DELETE, "services", "default", "web", NULL);
    start_again(&f);
    assert_address(&f, ADDRESS);
    api_fixture_close(&f);
}

/* Somebody's own DNS has the name. */
static void test_name_is_taken(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "services", "kube-system", "",
           "{\"metadata\":{\"name\":\"kube-dns\"},\"spec\":{\"clusterIP\":\"10.43.0.53\",\"ports\":[{"
           "\"port\":53}]}}");
    start_again(&f);
    assert_address(&f, "10.43.0.53");
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_address_is_taken),
    cmocka_unit_test(test_name_is_taken),
};
UNIT_MAIN(tests)
