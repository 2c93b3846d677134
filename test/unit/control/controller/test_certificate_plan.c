/* Who gets a certificate, and how long requests stay. */
#include "json_text.h"

#include "controller/auth/certificate_plan.h"

#define CLIENT "kube-apiserver-client"
#define APPROVED "{'type':'Approved','lastUpdateTime':'1970-01-01T02:00:00Z'}"

static void test_only_clients_with_names_of_their_own_get_one(void **state)
{
    (void)state;
    static const struct {
        const char *signer, *usage, *subject;
        bool issued;
    } cases[] = {
        {CLIENT, "digital signature", "'user':'jane','groups':['dev']", true},
        {CLIENT, "server auth", "'user':'jane'", false},
        {CLIENT, "cert sign", "'user':'jane'", false},
        {CLIENT, "key encipherment", "'user':'jane','alternativeNames':true", false},
        {CLIENT, "key encipherment", "'user':'jane','groups':['dev','system:katena:peers']", false},
        {CLIENT, "key encipherment", "'user':'system:kube-controller-manager'", false},
        {CLIENT, "key encipherment", "'user':'system:node:a','groups':['system:nodes']", false},
        {CLIENT, "key encipherment", "", false},
        {CLIENT "-kubelet", "digital signature", "'user':'system:node:a','groups':['system:nodes']", true},
        {CLIENT "-kubelet", "digital signature", "'user':'system:node:','groups':['system:nodes']", false},
        {CLIENT "-kubelet", "digital signature", "'user':'system:node:a','groups':['system:nodes','x']",
         false},
        {CLIENT, "key encipherment", "'user':'jane','groups':['\\tsystem:masters']", false},
        {CLIENT "-kubelet", "key encipherment", "'user':'system:node:a\\t','groups':['system:nodes']", false},
        {"kubelet-serving", "digital signature", "'user':'jane'", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *subject = jq("{%s}", cases[i].subject);
        json_auto_t *request = jq("{'spec':{'signerName':'kubernetes.io/%s','usages':['client auth','%s']}}",
                                  cases[i].signer, cases[i].usage);
        if (!certificate_refusal(request, subject) != cases[i].issued)
            fail_msg("case %zu", i);
    }
}

static void test_steps_and_ends(void **state)
{
    (void)state;
    static const struct {
        const char *signer, *status;
        enum certificate_step step;
        int end_h;
    } cases[] = {
        {CLIENT, "", CERTIFICATE_WAIT, 25},
        {CLIENT "-kubelet", "", CERTIFICATE_APPROVE, 25},
        {CLIENT, "'conditions':[" APPROVED "]", CERTIFICATE_SIGN, 26},
        {"other", "'conditions':[" APPROVED "]", CERTIFICATE_WAIT, 26},
        {CLIENT, "'certificate':'x','conditions':[" APPROVED "]", CERTIFICATE_WAIT, 3},
        {CLIENT, "'conditions':[" APPROVED ",{'type':'Denied','lastUpdateTime':'1970-01-01T04:00:00Z'}]",
         CERTIFICATE_WAIT, 5},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *request = jq("{'metadata':{'creationTimestamp':'1970-01-01T01:00:00Z'},"
                                  "'spec':{'signerName':'kubernetes.io/%s'},'status':{%s}}",
                                  cases[i].signer, cases[i].status);
        assert_int_equal(certificate_step(request), cases[i].step);
        assert_int_equal(certificate_end_us(request), cases[i].end_h * 3600000000LL);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_clients_with_names_of_their_own_get_one),
    cmocka_unit_test(test_steps_and_ends),
};
UNIT_MAIN(tests)
