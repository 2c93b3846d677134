/* Record sets and dynamic updates as plain data. Records are in the text form of zone files. Pure. */
#ifndef KATENA_EXTDNS_RRSET_H
#define KATENA_EXTDNS_RRSET_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* A set of strings is the keys of a JSON object. NULL is an empty set. */
#define set_foreach(set, item)                                                 \
    for (const char *item = json_object_iter_key(json_object_iter(set)); item; \
         item = json_object_iter_key(json_object_iter_next(set, json_object_key_to_iter(item))))

static inline void set_add(json_t *set, const char *item)
{
    json_object_set_new(set, item, json_true());
}

static inline bool set_has(const json_t *set, const char *item)
{
    return json_object_get(set, item) != NULL;
}

/* The items in byte order, as a new array. */
json_t *set_sorted(const json_t *set);

/* The records of one name and type. */
struct rrset {
    json_t *records; /* a set */
    uint32_t ttl;
};
#define rrset_auto __attribute__((cleanup(rrset_free)))
void rrset_free(struct rrset *set);

enum dns_operation {
    DNS_REQUIRE,      /* the RRset consists of exactly the records of these steps */
    DNS_REQUIRE_NONE, /* the RRset does not exist */
    DNS_ADD,
    DNS_DELETE, /* one record; a whole RRset is never deleted */
};

struct dns_step {
    enum dns_operation operation;
    char *name;
    const char *type; /* static */
    char *data;       /* NULL for DNS_REQUIRE_NONE */
    uint32_t ttl;     /* 0 except for DNS_ADD */
};

/* The server applies all steps or none. Zeroed, it is empty. The functions copy names and data. */
struct dns_update {
    struct dns_step *steps;
    size_t count;
};
void dns_update_add(struct dns_update *update, const char *name, const char *type, const char *data,
                    uint32_t ttl);
void dns_update_delete(struct dns_update *update, const char *name, const char *type, const char *data);
/* Makes the update depend on the RRset being exactly this set of records, which may be empty. */
void dns_update_require(struct dns_update *update, const char *name, const char *type, json_t *records);
void dns_update_free(struct dns_update *update);

#endif
