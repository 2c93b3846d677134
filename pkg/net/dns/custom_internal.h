/* What the files that read and apply the custom configuration share. */
#ifndef KATENA_DNS_CUSTOM_INTERNAL_H
#define KATENA_DNS_CUSTOM_INTERNAL_H

#include "dns/corefile.h"
#include "dns/custom.h"
#include "pattern/pattern.h"

#define CUSTOM_RULES_MAX 1000 /* zones, rewrites, templates, forwards and their exceptions together */
#define CUSTOM_PATTERN_SIZE_MAX 1000
#define CUSTOM_GROUPS 10 /* {0} to {9} */

enum rewrite_match { REWRITE_EXACT, REWRITE_PREFIX, REWRITE_SUFFIX, REWRITE_SUBSTRING, REWRITE_REGEX };

/* As in CoreDNS, rewrites work on names with their final dot. */
struct rewrite {
    enum rewrite_match match;
    char *from, *to;
    struct pattern *pattern;
    bool goes_on; /* to the following rules */
};

struct forward {
    char *zone;
    json_t *except; /* zones */
    char *servers;  /* as in struct custom_route */
    bool internal;  /* to the cluster DNS itself: the default block takes over */
};

#define TEMPLATE_SECTIONS 3 /* answer, authority, additional */

struct custom_template {
    ldns_rr_type type;
    ldns_pkt_rcode rcode;
    json_t *zones;       /* empty: those of its block */
    json_t *fallthrough; /* zones */
    struct pattern **patterns;
    size_t pattern_count;
    json_t *records[TEMPLATE_SECTIONS]; /* [text] */
    struct custom_template *next;
};

/* A server block of CoreDNS. */
struct block {
    json_t *hosts;                           /* name: {record: true} */
    json_t *hosts_zones, *hosts_fallthrough; /* where hosts ends a query, and where it does not after all */
    json_t *log_zones;
    unsigned logged;
    struct custom_template *templates;
    struct rewrite *rewrites;
    struct forward *forwards;
    size_t rewrite_count, forward_count;
    bool incomplete; /* something was left out, so the default block gets the names that it does not know */
};

struct custom {
    struct block *blocks; /* the first is the default block */
    size_t block_count;
    json_t *zones;    /* zone: the index of its block */
    json_t *texts;    /* key: the text that is in use */
    json_t *problems; /* [message] */
};

struct custom_reader {
    struct custom *custom;
    const struct custom *previous;
    const json_t *data;
    const char *address;
    const char *key;
    size_t block;
    size_t rules, patterns, hosts, bytes; /* so far, for the limits */
};

static inline struct block *custom_block(const struct custom_reader *r)
{
    return &r->custom->blocks[r->block];
}

/* A set of zones is an object with their names as keys. Returns the iterator of the zone that is the name or
 * nearest above it; NULL: there is none. */
static inline void *custom_find_zone(json_t *zones, const char *name)
{
    void *found;
    while (!(found = json_object_iter_at(zones, name)) && *name)
        name = name_parent(name);
    return found;
}

/* A problem that may cost the current block some of its names. */
#define custom_left_out(r, line, ...) \
    (custom_block(r)->incomplete = true, custom_problem(r, line, __VA_ARGS__))

/* ---- custom.c ---- */

/* line may be NULL. */
void custom_problem(struct custom_reader *r, const struct corefile_line *line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Counts one more rule; false, with a problem, at the limit. */
bool custom_count_rule(struct custom_reader *r, const struct corefile_line *line);
/* Adds the words of a line from the index first on to a set of zones. If there are none, it adds the root. */
void custom_read_zones(struct custom_reader *r, json_t *zones, const struct corefile_line *line,
                       size_t first);
/* A regular expression within the limits, which the caller frees; NULL: see err. */
struct pattern *custom_compile(struct custom_reader *r, const char *source, struct err *err);
/* The lines of a key, which the caller frees. */
struct corefile_line *custom_parse_key(struct custom_reader *r, const char *key);

/* ---- custom_plugins.c ---- */

/* Reads a line of the current block. */
void custom_read_plugin(struct custom_reader *r, const struct corefile_line *line);

/* ---- custom_template.c ---- */

void custom_read_template(struct custom_reader *r, const struct corefile_line *line);
void custom_templates_free(struct custom_template *first);
/* Whether a template decides on the query. zone: that of the block; NULL: a rewrite has left it. */
bool custom_route_templates(struct custom_route *route, const struct custom_template *first, const char *zone,
                            ldns_rr_type type);

#endif
