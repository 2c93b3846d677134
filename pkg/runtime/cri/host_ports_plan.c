/* See host_ports_plan.h. */
#include "cri/host_ports_plan.h"

#include "base/mem.h"
#include "codec/json.h"

#include <ctype.h>
#include <string.h>

#define ENTRY "CNI-HOSTPORT-DNAT"

/* The word after a marker, as a new text; "": the line lacks it. */
static char *word_after(const char *line, const char *marker)
{
    const char *at = strstr(line, marker);
    at = at ? at + strlen(marker) : "";
    return mem_strndup(at, strcspn(at, " \\\""));
}

/* Of "10.42.0.2:80" or "[fd00::2]:80". */
static void add_translation(json_t *chain, const char *line)
{
    mem_auto char *to = word_after(line, " --to-destination "), *protocol = word_after(line, " -p ");
    mem_auto char *port = word_after(line, " --dport "), *key = mem_printf("%s %s", protocol, port);
    char *ip = to + (*to == '['), *end = strchr(ip, *to == '[' ? ']' : ':');
    if (!end)
        return;
    *end = '\0';
    json_set_str(chain, "ip", ip);
    json_object_set_new(json_object_ensure(chain, "ports"), key, json_true());
}

json_t *host_ports_read_rules(const char *listing)
{
    static const char *const shared[] = {"PREROUTING " ENTRY, "OUTPUT " ENTRY,
                                         "POSTROUTING CNI-HOSTPORT-MASQ", "CNI-HOSTPORT-MASQ MASQUERADE",
                                         "CNI-HOSTPORT-SETMARK MARK"};
    json_auto_t *chains = json_object(), *jumps = json_object();
    json_t *sandboxes = json_object();
    mem_auto char *copy = mem_strdup(listing);
    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
        mem_auto char *chain = word_after(line, "-A "), *target = word_after(line, " -j ");
        mem_auto char *id = word_after(line, "dnat name: \\\"katena\\\" id: \\\"");
        mem_auto char *jump = mem_printf("%s %s", chain, target);
        json_object_set_new(jumps, jump, json_true());
        if (!strcmp(chain, ENTRY) && *id)
            json_object_set(sandboxes, id, json_object_ensure(chains, target));
        else if (!strncmp(chain, "CNI-DN-", strlen("CNI-DN-")))
            add_translation(json_object_ensure(chains, chain), line);
    }
    bool whole = true;
    for (size_t i = 0; i < sizeof(shared) / sizeof(*shared); i++)
        whole &= json_at(jumps, shared[i]) != NULL;
    return json_pack("{sb so}", "shared", whole, "sandboxes", sandboxes);
}

static bool find_address(char out[IP_TEXT_MAX], const json_t *result, enum ip_family family)
{
    const json_t *ips = json_at(result, "result", "ips");
    for (size_t i = 0; i < json_array_size(ips); i++) {
        const char *text = json_str_or_empty(json_array_get(ips, i), "address");
        mem_auto char *bare = mem_strndup(text, strcspn(text, "/"));
        struct ip ip;
        if (ip_parse(&ip, bare) && ip.family == family)
            return ip_print(out, &ip);
    }
    return false;
}

/* containerd writes the names with a capital, and the plugin reads them in any case. */
static const json_t *member(const json_t *mapping, const char *name)
{
    mem_auto char *capital = mem_printf("%c%s", toupper((unsigned char)*name), name + 1);
    return json_at(mapping, capital) ?: json_at(mapping, name);
}

json_t *host_ports_wanted(const json_t *result, enum ip_family family)
{
    const json_t *mappings = json_at(result, "capabilityArgs", "portMappings");
    json_t *wanted = json_array();
    char ip[IP_TEXT_MAX];
    if (!find_address(ip, result, family))
        return wanted;
    for (size_t i = 0; i < json_array_size(mappings); i++) {
        const json_t *mapping = json_array_get(mappings, i);
        const char *host = json_or_empty_(member(mapping, "hostIP"));
        if (!*host || ip_family_of(host) == family)
            json_array_append_new(
                wanted, json_pack("{sO* ss sO* ss sO*}", "protocol", member(mapping, "protocol"), "hostIP",
                                  ip_is_any(host) ? "" : host, "hostPort", member(mapping, "hostPort"), "ip",
                                  ip, "port", member(mapping, "containerPort")));
    }
    return wanted;
}

bool host_ports_are_open(const json_t *rules, const char *sandbox, const json_t *wanted)
{
    for (size_t i = 0; i < json_array_size(wanted); i++) {
        const json_t *port = json_array_get(wanted, i);
        mem_auto char *key =
            mem_printf("%s %d", json_str_or_empty(port, "protocol"), (int)json_int_or(0, port, "hostPort"));
        if (!json_bool_at(rules, "shared") || !json_at(rules, "sandboxes", sandbox, "ports", key))
            return false;
    }
    return true;
}
