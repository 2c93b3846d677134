/* Elections among nodes on a link that loses and delays frames, in virtual time; and the frames' encoding. */
#include "unit.h"

#include "vip/vip_frame.h"

#define NODES 4
#define STEP_US 10000
#define SECOND_US INT64_C(1000000)

static const char *const names[NODES] = {"barn", "shed", "mill", "loft"};

static struct host {
    struct vip_election election;
    bool runs;
    int side;           /* only hosts of one side hear each other */
    int64_t expires_us; /* of the address on its interface */
    enum vip_message sent[8];
    size_t sent_count; /* they arrive in the next step */
} hosts[NODES];

static struct ip address;
static int64_t now_us;
static int announced; /* the host in a client's ARP cache */
static int additions;
static unsigned loss_percent, seed;

static bool has_address(int n)
{
    return hosts[n].expires_us > now_us;
}

static void act(int n, struct vip_actions actions)
{
    struct host *h = &hosts[n];
    additions += actions.send == VIP_HOLD && !has_address(n);
    if (actions.send == VIP_HOLD || actions.send == VIP_RELOAD)
        h->expires_us = now_us + (actions.send == VIP_HOLD ? VIP_LIFETIME_US : VIP_RELOAD_US);
    if (actions.send == VIP_RELEASE)
        h->expires_us = 0;
    if (actions.announce)
        announced = n;
    if (actions.send && h->sent_count < sizeof(h->sent) / sizeof(*h->sent))
        h->sent[h->sent_count++] = actions.send;
}

static void deliver(const struct host *from)
{
    for (size_t i = 0; i < from->sent_count; i++)
        for (int n = 0; n < NODES; n++)
            if (hosts[n].runs && hosts[n].side == from->side && (unsigned)rand_r(&seed) % 100 >= loss_percent)
                act(n, vip_election_receive(&hosts[n].election, from->sent[i], from->election.self,
                                            from->election.priority, now_us));
}

static void run(int64_t duration_us)
{
    for (int64_t end_us = now_us + duration_us; now_us < end_us; now_us += STEP_US) {
        struct host before[NODES];
        memcpy(before, hosts, sizeof(hosts));
        for (int n = 0; n < NODES; n++)
            hosts[n].sent_count = 0;
        for (int n = 0; n < NODES; n++)
            deliver(&before[n]);
        for (int n = 0; n < NODES; n++)
            if (hosts[n].runs)
                act(n, vip_election_tick(&hosts[n].election, now_us));
    }
}

static void start(int n, uint8_t priority)
{
    hosts[n].election = vip_election_begin(&address, names[n], now_us + VIP_LIFETIME_US);
    hosts[n].election.priority = priority;
    hosts[n].runs = true;
}

static void suspect(int n)
{
    for (int k = 0; k < NODES; k++)
        if (!strcmp(hosts[k].election.holder, names[n]))
            vip_election_suspect(&hosts[k].election, now_us);
}

static void stop(int n, bool reloads)
{
    act(n, vip_election_end(&hosts[n].election, reloads, now_us));
    hosts[n].runs = false;
    run(STEP_US);
    suspect(n);
}

static int count_holders(void)
{
    int count = 0;
    for (int n = 0; n < NODES; n++)
        count += has_address(n);
    return count;
}

/* The only one, which clients know of. */
static int holder(void)
{
    assert_int_equal(count_holders(), 1);
    assert_true(has_address(announced));
    return announced;
}

static int begin(void **state)
{
    (void)state;
    memset(hosts, 0, sizeof(hosts));
    ip_parse(&address, "192.0.2.100");
    now_us = SECOND_US;
    additions = 0;
    loss_percent = 0;
    for (int n = 0; n < NODES; n++)
        start(n, 5);
    run(5 * SECOND_US);
    return 0;
}

static void test_nodes_that_start_together_elect_one_and_keep_it(void **state)
{
    (void)state;
    int first = holder();
    run(600 * SECOND_US);
    assert_int_equal(holder(), first);
    assert_int_equal(additions, 1);
}

static void test_a_killed_holder_is_replaced_and_does_not_take_it_back(void **state)
{
    (void)state;
    int first = holder();
    hosts[first].runs = false;
    suspect(first);
    run(SECOND_US / 2);
    int second = announced;
    assert_int_not_equal(second, first);
    run(VIP_LIFETIME_US - SECOND_US / 2);
    announced = first; /* its kernel has answered a client at the last moment */
    run(SECOND_US + STEP_US);
    assert_int_equal(holder(), second);
    start(first, 5);
    run(60 * SECOND_US);
    assert_int_equal(holder(), second);
}

static void test_a_hung_holder_is_replaced_and_yields_when_it_resumes(void **state)
{
    (void)state;
    int first = holder();
    hosts[first].runs = false;
    run(4 * SECOND_US);
    int second = holder();
    assert_int_not_equal(second, first);
    hosts[first].runs = true;
    run(60 * SECOND_US);
    assert_int_equal(holder(), second);
    assert_int_equal(additions, 2);
}

static void test_a_holder_that_is_wrongly_suspected_stays(void **state)
{
    (void)state;
    suspect(holder());
    run(10 * SECOND_US);
    assert_int_equal(additions, 1);
}

static void test_a_stop_hands_over_at_once(void **state)
{
    (void)state;
    int first = holder();
    stop(first, false);
    run(SECOND_US / 2);
    assert_int_not_equal(holder(), first);
}

static void test_a_reload_does_not_move_it_unless_it_fails(void **state)
{
    (void)state;
    int first = holder();
    stop(first, true);
    run(VIP_RELOAD_US - SECOND_US);
    start(first, 1); /* it has not reached its peers yet */
    vip_election_resume(&hosts[first].election, now_us);
    run(VIP_PREEMPT_US / 2);
    hosts[first].election.priority = 5;
    run(60 * SECOND_US);
    assert_int_equal(additions, 1);

    stop(first, true);
    run(VIP_RELOAD_US + SECOND_US);
    assert_int_not_equal(holder(), first);
}

static void test_priorities(void **state)
{
    (void)state;
    int first = holder(), best = (first + 1) % NODES;
    hosts[best].election.priority = 6;
    run(VIP_PREEMPT_US - SECOND_US);
    assert_int_equal(holder(), first);
    run(3 * SECOND_US);
    assert_int_equal(holder(), best);
    for (int n = 0; n < NODES; n++)
        hosts[n].election.priority = 0;
    run(STEP_US);
    assert_int_equal(count_holders(), 0);
    run(60 * SECOND_US);
    assert_int_equal(additions, 2);

    struct vip_fitness ready = {{true, false}, .api_ready = true},
                       unready = {{true, true}, .majority = true, .serves_ingress = true};
    assert_true(vip_priority(&ready, IP_V4) > vip_priority(&unready, IP_V4));
    assert_int_equal(vip_priority(&ready, IP_V6), 0);
    assert_true(vip_priority(&(struct vip_fitness){.listens = {true}}, IP_V4) > 0);
}

static void test_each_side_has_a_holder_and_one_stays_after_the_heal(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 200; round++) {
        seed = round;
        for (int n = 0; n < NODES; n++)
            hosts[n].side = (n + round) % NODES < 1 + round % 3;
        run(5 * SECOND_US + rand_r(&seed) % 100 * STEP_US);
        assert_int_equal(count_holders(), 2);
        for (int n = 0; n < NODES; n++)
            hosts[n].side = 0;
        loss_percent = round % 2 * 60;
        run(2 * SECOND_US);
        if (loss_percent) {
            loss_percent = 0;
            run(11 * SECOND_US);
        }
        holder();
    }
}

static void test_frames(void **state)
{
    (void)state;
    const uint8_t key[VIP_KEY_SIZE] = {1}, other_key[VIP_KEY_SIZE] = {2};
    uint8_t bytes[VIP_FRAME_MAX];
    struct vip_frame frame = {.count = VIP_FRAME_ENTRIES}, read;
    memset(frame.sender, 'n', VIP_NAME_MAX - 1);
    for (size_t i = 0; i < frame.count; i++) {
        frame.entries[i] = (struct vip_entry){.message = VIP_CLAIM + i % 4, .priority = (uint8_t)i};
        ip_parse(&frame.entries[i].address, i % 2 ? "2001:db8::100" : "192.0.2.100");
    }
    size_t len = vip_frame_encode(bytes, &frame, key);
    assert_true(vip_frame_decode(&read, bytes, len, key));
    assert_string_equal(read.sender, frame.sender);
    assert_int_equal(read.count, frame.count);
    for (size_t i = 0; i < frame.count; i++) {
        assert_memory_equal(&read.entries[i].address, &frame.entries[i].address, sizeof(struct ip));
        assert_int_equal(read.entries[i].message, frame.entries[i].message);
        assert_int_equal(read.entries[i].priority, i);
    }
    assert_false(vip_frame_decode(&read, bytes, len, other_key));
    for (size_t i = 0; i < len; i++) {
        assert_false(vip_frame_decode(&read, bytes, i, key));
        bytes[i] ^= 0x40;
        assert_false(vip_frame_decode(&read, bytes, len, key));
        bytes[i] ^= 0x40;
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(test_nodes_that_start_together_elect_one_and_keep_it, begin),
    cmocka_unit_test_setup(test_a_killed_holder_is_replaced_and_does_not_take_it_back, begin),
    cmocka_unit_test_setup(test_a_hung_holder_is_replaced_and_yields_when_it_resumes, begin),
    cmocka_unit_test_setup(test_a_holder_that_is_wrongly_suspected_stays, begin),
    cmocka_unit_test_setup(test_a_stop_hands_over_at_once, begin),
    cmocka_unit_test_setup(test_a_reload_does_not_move_it_unless_it_fails, begin),
    cmocka_unit_test_setup(test_priorities, begin),
    cmocka_unit_test_setup(test_each_side_has_a_holder_and_one_stays_after_the_heal, begin),
    cmocka_unit_test(test_frames),
};
UNIT_MAIN(tests)
