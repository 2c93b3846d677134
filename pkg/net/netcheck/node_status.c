/* See node_status.h. */
#include "netcheck/node_status.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "helpers/network.h"
#include "netcheck/self_test.h"
#include "object/condition.h"

#include <ctype.h>
#include <string.h>
#include <sys/param.h>

#define MESSAGE_MAX 1000

json_t *node_status_link_patch(const json_t *node, const struct node_link *link)
{
    const char *key = link->wireguard_key;
    json_auto_t *wanted =
        link->own_network
            ? json_sprintf("%s" NETWORK_LINK_NODE_PORTS NETWORK_LINK_ALL_WAYS NETWORK_LINK_HOSTS "%s%s",
                           link->mac ?: NETWORK_LINK_NONE, key ? NETWORK_LINK_WIREGUARD : "", key ?: "")
            : json_null();
    if (json_equal(wanted, json_at(node, "metadata", "annotations", NETWORK_LINK) ?: json_null()))
        return NULL;
    return json_pack("{s{s{sO}}}", "metadata", "annotations", NETWORK_LINK, wanted);
}

json_t *node_status_fault_patch(const json_t *node, const char *fault, int64_t now_us)
{
    const json_t *old = kube_condition(node, NETWORK_FAULT);
    const struct condition wanted = {NETWORK_FAULT, fault != NULL, fault ? "FaultFound" : "NoFaultFound",
                                     fault ?: "The node has found no fault in its network."};
    if (old ? !strcmp(json_str_or_empty(old, "message"), wanted.message) &&
                  !strcmp(json_str_or_empty(old, "status"), fault ? "True" : "False")
            : !fault)
        return NULL;
    return json_pack("{s{s[o]}}", "status", "conditions",
                     condition_stamp(condition_new(old, &wanted, now_us), "lastHeartbeatTime", now_us));
}

static void add_sentence(struct buf *text, const char *clause)
{
    if (clause && *clause)
        buf_printf(text, "%s%c%s.", text->len ? " " : "", toupper((unsigned char)*clause), clause + 1);
}

/* A firewall that the node cannot change is a fault only where a test fails: its administrator may have
 * opened it. */
char *node_status_describe(const json_t *report, const json_t *result)
{
    const json_t *faults = json_at(report, "faults");
    mem_auto char *failures = self_test_describe(result);
    buf_auto struct buf text = BUF_INIT;
    struct buf bounded = BUF_INIT;
    for (size_t i = 0; i < json_array_size(faults); i++)
        add_sentence(&text, json_string_value(json_array_get(faults, i)));
    if (failures) {
        buf_printf(&text, "%s%s", text.len ? " " : "", failures);
        add_sentence(&text, json_str(report, "firewall"));
    }
    if (!text.len)
        return NULL;
    utf8_append_mended(&bounded, text.data, MIN(text.len, MESSAGE_MAX));
    return buf_steal(&bounded);
}
