/* See custom.h: applies the configuration to a name, in CoreDNS' order: rewrite, template, hosts, forward. */
#include "dns/custom_internal.h"

#include "base/buf.h"

#include <ctype.h>
#include <stdio.h>

/* ---- rewrites ---- */

static bool replace_groups(struct buf *out, const struct rewrite *rule, const char *name)
{
    struct pattern_group groups[CUSTOM_GROUPS];
    if (!pattern_find_groups(rule->pattern, groups, CUSTOM_GROUPS, name, strlen(name)))
        return false;
    for (const char *at = rule->to; *at; at++) {
        if (at[0] == '{' && isdigit((unsigned char)at[1]) && at[2] == '}') {
            buf_append(out, name + groups[at[1] - '0'].start, groups[at[1] - '0'].len);
            at += 2;
        } else {
            buf_putc(out, *at);
        }
    }
    if (out->len > 1 && !strcmp(out->data + out->len - 2, "..")) /* the last group had the final dot */
        out->data[--out->len] = '\0';
    return true;
}

static bool replace_all(struct buf *out, const struct rewrite *rule, const char *name)
{
    const char *at = name;
    for (const char *found; (found = strstr(at, rule->from)); at = found + strlen(rule->from))
        buf_printf(out, "%.*s%s", (int)(found - at), at, rule->to);
    if (at != name)
        buf_puts(out, at);
    return at != name;
}

/* Appends the new name if the rule matches. */
static bool apply(struct buf *out, const struct rewrite *rule, const char *name)
{
    size_t len = strlen(name), from_len = strlen(rule->from);
    if (rule->match == REWRITE_REGEX)
        return replace_groups(out, rule, name);
    if (rule->match == REWRITE_SUBSTRING)
        return replace_all(out, rule, name);
    if (len < from_len || (rule->match == REWRITE_EXACT && len != from_len))
        return false;
    size_t start = rule->match == REWRITE_SUFFIX ? len - from_len : 0;
    if (strncmp(name + start, rule->from, from_len) != 0)
        return false;
    buf_printf(out, "%.*s%s%s", (int)start, name, rule->to, name + start + from_len);
    return true;
}

static void rewrite_name(struct custom_route *route, const struct block *block)
{
    char name[NAME_MAX_SIZE + 1];
    snprintf(name, sizeof(name), "%s.", route->name);
    for (size_t i = 0; i < block->rewrite_count; i++) {
        struct buf rewritten buf_auto = BUF_INIT;
        if (!apply(&rewritten, &block->rewrites[i], name))
            continue;
        route->fails = !name_parse(route->name, buf_str(&rewritten));
        if (route->fails || !block->rewrites[i].goes_on)
            return;
        snprintf(name, sizeof(name), "%s.", route->name);
    }
}

/* ---- blocks ---- */

/* That of the longest zone; of equal ones the first. */
static const struct forward *find_forward(const struct block *block, const char *name)
{
    const struct forward *best = NULL;
    for (size_t i = 0; i < block->forward_count; i++) {
        const struct forward *forward = &block->forwards[i];
        if ((!*forward->zone || name_within(name, forward->zone)) &&
            !custom_find_zone(forward->except, name) && (!best || strlen(forward->zone) > strlen(best->zone)))
            best = forward;
    }
    return best;
}

/* Whether the block has hosts for the zone of a name, without fallthrough. */
static bool ends_at_hosts(const struct block *block, const char *name)
{
    return custom_find_zone(block->hosts_zones, name) && !custom_find_zone(block->hosts_fallthrough, name);
}

/* False: the default block is to go on with the name. */
static bool route_in_block(struct custom_route *route, const struct block *block, const char *zone,
                           ldns_rr_type type)
{
    rewrite_name(route, block);
    bool inside = !*zone || name_within(route->name, zone);
    if (route->fails || custom_route_templates(route, block->templates, inside ? zone : NULL, type))
        return true;
    route->hosts = json_object_get(block->hosts, route->name);
    if (route->hosts)
        return true;
    const struct forward *forward =
        inside && ends_at_hosts(block, route->name) ? NULL : find_forward(block, route->name);
    if (forward ? forward->internal : block->incomplete || !inside)
        return false;
    route->zone = inside ? zone : "";
    route->closed = !forward && *zone;
    route->servers = forward ? forward->servers : NULL;
    if (forward && strlen(forward->zone) > strlen(route->zone))
        route->zone = forward->zone;
    return true;
}

/* zone: of custom->zones, or NULL for the default block. */
static const struct block *block_of(const struct custom *custom, void *zone)
{
    return &custom->blocks[zone ? json_integer_value(json_object_iter_value(zone)) : 0];
}

void custom_route(struct custom_route *out, const struct custom *custom, const char *name, ldns_rr_type type)
{
    *out = (struct custom_route){.zone = ""};
    snprintf(out->name, sizeof(out->name), "%s", name);
    if (!custom)
        return;
    void *zone = custom_find_zone(custom->zones, name);
    if (!zone || !route_in_block(out, block_of(custom, zone), json_object_iter_key(zone), type))
        route_in_block(out, block_of(custom, NULL), "", type);
}

unsigned custom_logged(const struct custom *custom, const char *name)
{
    const struct block *block = custom ? block_of(custom, custom_find_zone(custom->zones, name)) : NULL;
    return block && custom_find_zone(block->log_zones, name) ? block->logged : 0;
}
