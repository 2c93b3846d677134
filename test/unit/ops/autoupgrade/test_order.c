/* Which releases a node takes, and when. */
#include "unit.h"

#include "autoupgrade/order.h"
#include "autoupgrade/release.h"

static void only_what_the_key_has_signed_and_nothing_older(void **state)
{
    const uint8_t secret[RELEASE_KEY_SIZE] = {1}, other[RELEASE_KEY_SIZE] = {2};
    char key[RELEASE_KEY_MAX], signature[RELEASE_SIGNATURE_MAX],
        text[] = "{\"version\":\"0.10.0\",\"signed\":5}";
    (void)state;
    release_public_key(key, secret);
    release_sign(signature, text, other);
    assert_null(release_open(text, signature, key, NULL));
    assert_null(release_open(text, "", key, NULL));
    release_sign(signature, text, secret);
    json_auto_t *release = release_open(text, signature, key, NULL);
    assert_int_equal(release_check_later(release, "0.9.0", 5, NULL), 0);
    assert_int_equal(release_check_later(release, "0.10.1", 0, NULL), ERR_FORBIDDEN);
    assert_int_equal(release_check_later(release, "0.9.0", 6, NULL), ERR_FORBIDDEN);
    *strchr(text, '5') = '6';
    assert_null(release_open(text, signature, key, NULL));
}

static int hours_to_wait(const char *window, int hour)
{
    json_auto_t *data = json_pack("{ss*}", "window", window);
    struct order_times times;
    return order_read_times(&times, data, NULL) ?: order_wait_s(&times, hour * 3600) / 3600;
}

static void a_window_may_go_over_midnight(void **state)
{
    (void)state;
    assert_int_equal(hours_to_wait(NULL, 12), 0);
    assert_int_equal(hours_to_wait("22:00-04:00", 22), 0);
    assert_int_equal(hours_to_wait("22:00-04:00", 3), 0);
    assert_int_equal(hours_to_wait("22:00-04:00", 4), 18);
    assert_int_equal(hours_to_wait("02:00-04:00", 23), 3);
    assert_int_equal(hours_to_wait("02:00-25:00", 0), ERR_INVALID);
    assert_int_equal(hours_to_wait("02:00", 0), ERR_INVALID);
}

static void agents_wait_for_servers_but_no_server_for_them(void **state)
{
    (void)state;
    json_auto_t *data =
        json_pack("{ss ss ss}", "source", "s", "agent.b", ORDER_TRYING, ORDER_AGENT_FAILED, "why");
    json_auto_t *peers = order_others(data, "s"), *live = json_pack("{sb}", "s", true);
    assert_int_equal(json_object_size(peers), 0);
    assert_false(order_has_failed(data, false));
    assert_true(order_has_failed(data, true));
    assert_true(order_agent_waits(data, "a", live));
    json_object_set_new(data, "node.s", json_string(ORDER_DONE));
    assert_false(order_agent_waits(data, "a", live));
    json_object_set_new(live, "b", json_true());
    assert_true(order_agent_waits(data, "a", live));
    assert_false(order_agent_waits(data, "b", live));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(only_what_the_key_has_signed_and_nothing_older),
    cmocka_unit_test(a_window_may_go_over_midnight),
    cmocka_unit_test(agents_wait_for_servers_but_no_server_for_them),
};
UNIT_MAIN(tests)
