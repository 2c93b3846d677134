/* Finds a firewall's catch-all deny rules and policies; see firewall.h. */
#include "proxy/firewall.h"

#include "codec/json.h"

#include <stdio.h>
#include <string.h>

#define DEPTH_MAX 16 /* of jumps; the kernel allows as many */

const struct firewall_hook firewall_hooks[2] = {{"forward", "FORWARD", ""}, {"input", "INPUT", "-in"}};

void firewall_chain_name(char out[FIREWALL_CHAIN_MAX], const char *table, const struct firewall_hook *hook)
{
    snprintf(out, FIREWALL_CHAIN_MAX, "%s%s", table, hook->suffix);
}

/* What becomes of a packet that meets no condition. */
enum way { GOES_ON, OPEN, CLOSED };

static enum way follow(struct firewall_place *out, const json_t *rules, const char *chain, const char *own,
                       int depth)
{
    size_t i;
    json_t *rule;
    json_array_foreach(json_object_get(rules, chain), i, rule)
    {
        const char *verdict = json_str_or_empty(rule, "verdict"), *target = json_str_or_empty(rule, "target");
        if (!strcmp(verdict, "return"))
            return GOES_ON;
        if (!strcmp(verdict, "accept") || !strcmp(target, own))
            return OPEN;
        if (!strcmp(verdict, "drop")) {
            *out = (struct firewall_place){.chain = chain, .rule = json_int_or(0, rule, "id")};
            return CLOSED;
        }
        enum way way = *target && depth ? follow(out, rules, target, own, depth - 1) : GOES_ON;
        if (way != GOES_ON || !strcmp(verdict, "goto"))
            return way;
    }
    return GOES_ON;
}

bool firewall_find(struct firewall_place *out, const json_t *rules, const char *base, bool policy_drops,
                   const char *own)
{
    enum way way = follow(out, rules, base, own, DEPTH_MAX);
    if (way == GOES_ON && policy_drops) {
        *out = (struct firewall_place){.chain = base};
        return true;
    }
    return way == CLOSED;
}
