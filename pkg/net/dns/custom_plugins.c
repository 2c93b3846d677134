/* See custom_internal.h: reads the plugins of CoreDNS that the built-in server implements. */
#include "dns/custom_internal.h"

#include "base/buf.h"
#include "base/ip_lenient.h"
#include "base/mem.h"
#include "codec/json.h"
#include "dns/resolver.h"

#include <ctype.h>

#define HOSTS_MAX 10000 /* pairs of a name and an address */
#define SERVERS_MAX 15
#define MOUNT "/etc/coredns/custom/" /* where k3s' CoreDNS has the keys as files */

/* The built-in server does this anyway, or it changes no answer. */
#define PLUGINS_WITHOUT_EFFECT " debug errors health loadbalance loop prometheus ready reload "
#define FORWARD_TUNING " expire health_check max_concurrent max_fails policy prefer_udp "

/* ---- hosts ---- */

static void add_host(struct block *block, const char *name, const struct ip *address)
{
    char text[IP_TEXT_MAX], reverse[NAME_MAX_SIZE];
    mem_auto char *record =
        mem_printf("%s %s", address->family == IP_V4 ? "A" : "AAAA", ip_print(text, address));
    mem_auto char *pointer = mem_printf("PTR %s.", name);
    name_of_address(reverse, address);
    json_object_set_new(json_object_ensure(block->hosts, name), record, json_true());
    json_object_set_new(json_object_ensure(block->hosts, reverse), pointer, json_true());
}

static void read_host_line(struct custom_reader *r, const struct corefile_line *line, json_t *zones)
{
    char name[NAME_MAX_SIZE];
    struct ip address;
    if (line->count < 2 || !ip_parse_lenient(&address, line->words[0])) {
        custom_left_out(r, line, "%.80s is ignored: expected an IP address and names", line->words[0]);
        return;
    }
    for (size_t i = 1; i < line->count; i++) {
        if (!name_parse(name, line->words[i]) || !*name)
            custom_left_out(r, line, "the host %.80s is ignored: it is not a valid name", line->words[i]);
        else if (!custom_find_zone(zones, name))
            continue;
        else if (r->hosts++ < HOSTS_MAX)
            add_host(custom_block(r), name, &address);
        else
            custom_left_out(r, NULL, "there are more than %d hosts; the rest is ignored", HOSTS_MAX);
    }
}

/* To give zones, people name a file that does not exist. */
static void read_hosts_file(struct custom_reader *r, const struct corefile_line *hosts, json_t *zones)
{
    const char *path = corefile_word(hosts, 1), *outer = r->key;
    const char *key = strncmp(path, MOUNT, strlen(MOUNT)) != 0 ? "" : path + strlen(MOUNT);
    if (json_object_get(r->data, key)) {
        struct corefile_line *lines = custom_parse_key(r, key);
        r->key = key;
        for (const struct corefile_line *line = lines; line; line = line->next)
            read_host_line(r, line, zones);
        r->key = outer;
        corefile_free(lines);
    } else if (*path == '/' && !corefile_is_one_of(path, " /etc/hosts /etc/coredns/NodeHosts /dev/null ")) {
        custom_left_out(r, hosts, "the file %.200s is not read: it is not a key of this ConfigMap", path);
    }
}

static void read_hosts(struct custom_reader *r, const struct corefile_line *hosts)
{
    json_auto_t *zones = json_object();
    custom_read_zones(r, zones, hosts, 2);
    if (r->block) /* the default block has to go on to the cluster's names */
        json_object_update(custom_block(r)->hosts_zones, zones);
    read_hosts_file(r, hosts, zones);
    for (const struct corefile_line *line = hosts->block; line; line = line->next) {
        if (!strcmp(line->words[0], "no_reverse"))
            custom_problem(r, line, "no_reverse is not supported: hosts have PTR records");
        else if (!strcmp(line->words[0], "fallthrough"))
            custom_read_zones(r, custom_block(r)->hosts_fallthrough, line, 1);
        else if (!corefile_is_one_of(line->words[0], " reload ttl "))
            read_host_line(r, line, zones);
    }
}

/* ---- forward ---- */

/* "192.0.2.1", "dns://192.0.2.1:5353", "[2001:db8::1]:53" */
static bool parse_server(struct ip *address, long *port, const char *word)
{
    mem_auto char *text = mem_strdup(word + (strncmp(word, "dns://", 6) != 0 ? 0 : 6));
    char *colon = strrchr(text, ':'), *end;
    *port = 53;
    if (ip_parse_lenient(address, text))
        return true;
    if (!colon || colon == text)
        return false;
    *port = strtol(colon + 1, &end, 10);
    bool brackets = *text == '[' && colon[-1] == ']';
    *(colon - brackets) = '\0';
    return !*end && *port > 0 && *port < 65536 && ip_parse_lenient(address, text + brackets);
}

/* In k3s, a loopback address is CoreDNS itself. That is a loop, unless a rewrite has changed the name. */
static void read_own_address(struct custom_reader *r, const struct corefile_line *line, const char *word,
                             long port, struct forward *forward)
{
    if (port != 53)
        custom_left_out(r, line, "the server %.80s is ignored: the cluster DNS has no other port than 53",
                        word);
    else if (r->block)
        forward->internal = true;
    else
        custom_left_out(r, line,
                        "the server %.80s is ignored: it is the cluster DNS itself, a forwarding loop", word);
}

/* False: no server is left. */
static bool read_servers(struct custom_reader *r, const struct corefile_line *line, struct forward *forward)
{
    struct buf servers buf_auto = BUF_INIT;
    char text[IP_TEXT_MAX];
    size_t count = 0;
    bool of_host = false;
    for (size_t i = 2; i < line->count; i++) {
        const char *word = line->words[i];
        struct ip address;
        long port;
        if (!strcmp(word, "/etc/resolv.conf"))
            of_host = true;
        else if (!parse_server(&address, &port, word))
            custom_left_out(
                r, line, "the server %.80s is ignored: only plain DNS to an IP address is supported", word);
        else if (!strcmp(ip_print(text, &address), r->address) || ip_is_loopback(text) || ip_is_any(text))
            read_own_address(r, line, word, port, forward);
        else if (count++ < SERVERS_MAX)
            buf_printf(&servers, "%s%s#%ld", servers.len ? " " : "", text, port);
        else
            custom_problem(r, line, "there are more than %d servers; the rest is ignored", SERVERS_MAX);
    }
    if (count && (of_host || forward->internal))
        custom_problem(r, line, "/etc/resolv.conf and the cluster DNS are ignored beside other servers");
    forward->internal &= !count;
    forward->servers = count ? buf_steal(&servers) : NULL;
    return count || of_host || forward->internal;
}

static void read_forward_options(struct custom_reader *r, struct forward *forward,
                                 const struct corefile_line *options)
{
    for (const struct corefile_line *line = options; line; line = line->next) {
        const char *name = line->words[0];
        if (!strcmp(name, "except") && line->count > 1)
            custom_read_zones(r, forward->except, line, 1);
        else if (!corefile_is_one_of(name, FORWARD_TUNING))
            custom_problem(r, line, "the option %.80s of forward is not supported", name);
        else if (!forward->servers && !forward->internal && !strcmp(corefile_word(line, 1), "sequential"))
            custom_problem(r, line,
                           "policy sequential is ignored for /etc/resolv.conf: list the servers instead");
    }
}

static void read_forward(struct custom_reader *r, const struct corefile_line *line)
{
    struct block *block = custom_block(r);
    struct forward forward = {.servers = NULL};
    char zone[NAME_MAX_SIZE];
    if (line->count < 3 || !name_parse_zone(zone, line->words[1])) {
        custom_left_out(r, line, "forward is ignored: expected a zone and servers");
    } else if (!custom_count_rule(r, line)) {
        block->incomplete = true;
    } else if (read_servers(r, line, &forward)) {
        forward.zone = mem_strdup(zone);
        forward.except = json_object();
        read_forward_options(r, &forward, line->block);
        block->forwards = mem_realloc(block->forwards, (block->forward_count + 1) * sizeof(forward));
        block->forwards[block->forward_count++] = forward;
    }
}

/* ---- rewrite ---- */

#define REWRITE_WORDS_MAX 16

/* The words of a rule, which may continue in a block. "" follows the last one. */
static size_t rewrite_words(const char *words[REWRITE_WORDS_MAX + 1], const struct corefile_line *rule)
{
    size_t count = 0;
    for (const struct corefile_line *line = rule; line; line = line == rule ? rule->block : line->next)
        for (size_t i = line == rule; i < line->count && count < REWRITE_WORDS_MAX; i++)
            words[count++] = line->words[i];
    for (size_t i = count; i <= REWRITE_WORDS_MAX; i++)
        words[i] = "";
    return count;
}

static char *with_final_dot(const char *name)
{
    char *text = mem_printf("%s%s", name, *name && name[strlen(name) - 1] == '.' ? "" : ".");
    for (char *p = text; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    return text;
}

/* word: [MATCH] FROM TO [answer …] */
static int parse_name_rule(struct custom_reader *r, struct rewrite *out, const char *const *word,
                           struct err *err)
{
    static const char *const matches[] = {"exact", "prefix", "suffix", "substring", "regex"};
    char name[NAME_MAX_SIZE];
    for (size_t i = 0; *word[2] && i < sizeof(matches) / sizeof(*matches); i++) {
        if (!strcasecmp(*word, matches[i])) {
            out->match = (enum rewrite_match)i;
            word++;
            break;
        }
    }
    if (!*word[0] || !*word[1] || (*word[2] && strcmp(word[2], "answer") != 0))
        return err_set(err, ERR_INVALID, "expected name [exact|prefix|suffix|substring|regex] FROM TO");
    if (strlen(word[0]) > CUSTOM_PATTERN_SIZE_MAX || strlen(word[1]) >= NAME_MAX_SIZE)
        return err_set(err, ERR_TOO_LARGE, "it is too long");
    if (out->match == REWRITE_EXACT && (!name_parse(name, word[0]) || !name_parse(name, word[1])))
        return err_set(err, ERR_INVALID, "expected two valid names");
    if (out->match == REWRITE_REGEX && !(out->pattern = custom_compile(r, word[0], err)))
        return ERR_INVALID;
    out->from = with_final_dot(word[0]);
    out->to = with_final_dot(word[1]);
    return 0;
}

static void read_rewrite(struct custom_reader *r, const struct corefile_line *line)
{
    struct block *block = custom_block(r);
    const char *words[REWRITE_WORDS_MAX + 1];
    size_t count = rewrite_words(words, line);
    struct rewrite rewrite = {.goes_on = !strcmp(words[0], "continue")};
    size_t field = rewrite.goes_on || !strcmp(words[0], "stop");
    struct err err;
    if (strcmp(words[field], "name") != 0) {
        custom_left_out(r, line, "rewrite %.80s is ignored: only names can be rewritten", words[field]);
    } else if (!custom_count_rule(r, line)) {
        block->incomplete = true;
    } else if (parse_name_rule(r, &rewrite, words + field + 1, &err)) {
        custom_left_out(r, line, "rewrite is ignored: %s", err.message);
    } else {
        block->rewrites = mem_realloc(block->rewrites, (block->rewrite_count + 1) * sizeof(rewrite));
        block->rewrites[block->rewrite_count++] = rewrite;
        for (size_t i = field + 3; i < count; i++)
            if (!strcmp(words[i], "value"))
                custom_problem(r, line, "answer value is not supported: names in the data of records stay");
    }
}

/* ---- log ---- */

static unsigned log_class(const char *word)
{
    return !strcmp(word, "success")  ? CUSTOM_LOG_SUCCESS
           : !strcmp(word, "denial") ? CUSTOM_LOG_DENIAL
           : !strcmp(word, "error")  ? CUSTOM_LOG_ERROR
           : !strcmp(word, "all")    ? CUSTOM_LOG_ALL
                                     : 0;
}

static void read_log(struct custom_reader *r, const struct corefile_line *log)
{
    struct corefile_line names = *log;
    unsigned classes = 0;
    if (strchr(log->words[log->count - 1], '{')) {
        custom_problem(r, log, "the format of log is ignored: queries are logged in a fixed format");
        names.count--;
    }
    custom_read_zones(r, custom_block(r)->log_zones, &names, 1);
    for (const struct corefile_line *line = log->block; line; line = line->next) {
        for (size_t i = 1; i < line->count; i++) {
            unsigned class = strcmp(line->words[0], "class") != 0 ? 0 : log_class(line->words[i]);
            if (!class)
                custom_problem(r, line, "%.80s is ignored: expected class success, denial, error or all",
                               line->words[i]);
            classes |= class;
        }
    }
    custom_block(r)->logged |= classes ?: CUSTOM_LOG_ALL;
}

/* ---- the other plugins ---- */

/* Forwarded answers are always cached, and the size of the cache is fixed. */
static void read_cache(struct custom_reader *r, const struct corefile_line *cache)
{
    for (const struct corefile_line *line = cache->block; line; line = line->next)
        if (!corefile_is_one_of(line->words[0], " denial prefetch success "))
            custom_problem(r, line, "the option %.80s of cache is not supported", line->words[0]);
}

/* The cluster's names are answered in every block, but under no other domain. */
static void read_kubernetes(struct custom_reader *r, const struct corefile_line *line)
{
    const char *domain = resolver_cluster_domain();
    char zone[NAME_MAX_SIZE];
    bool other = line->count == 1;
    for (size_t i = 1; i < line->count; i++)
        other |=
            !name_parse_zone(zone, line->words[i]) || (strcmp(zone, domain) != 0 && !name_is_reverse(zone));
    if (other)
        custom_left_out(r, line, "kubernetes is ignored: Services have names only in the cluster domain %s",
                        domain);
}

static const struct {
    const char *name;
    void (*read)(struct custom_reader *r, const struct corefile_line *line);
} plugins[] = {
    {"cache", read_cache},
    {"forward", read_forward},
    {"hosts", read_hosts},
    {"kubernetes", read_kubernetes},
    {"log", read_log},
    {"rewrite", read_rewrite},
    {"template", custom_read_template},
};

void custom_read_plugin(struct custom_reader *r, const struct corefile_line *line)
{
    const char *name = line->words[0];
    for (size_t i = 0; i < sizeof(plugins) / sizeof(*plugins); i++) {
        if (!strcmp(name, plugins[i].name)) {
            plugins[i].read(r, line);
            return;
        }
    }
    if (!corefile_is_one_of(name, PLUGINS_WITHOUT_EFFECT))
        custom_left_out(r, line,
                        "%.80s is ignored: the built-in DNS server has the plugins hosts, forward, rewrite, "
                        "template and log",
                        name);
}
