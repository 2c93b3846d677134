/*
 * The TXT records in which a zone itself says what belongs to this cluster (docs/internals/external-dns.md).
 * They change in the same update as the addresses, so no crash, merge or restore can separate the two. Pure.
 */
#ifndef KATENA_EXTDNS_OWNERSHIP_H
#define KATENA_EXTDNS_OWNERSHIP_H

#include "base/ip.h"

#include <jansson.h>

#define OWNER_TAG_SIZE 17
#define TXT_TTL 60
#define TXT_STRING_SIZE 256
#define PUBLISHED_NAME_MAX 238 /* with it, the name of the markers has 253 characters at most */
#define NAME_INDEX_PAGES 16

/* Both are hashes of the owner ID. Anybody can read the first in a marker, but not find the index with it. */
struct owner_tags {
    char marker[OWNER_TAG_SIZE], index[OWNER_TAG_SIZE];
};
struct owner_tags owner_tags_of(const char *owner_id);

/* Whether a name can be published: a host name or a wildcard, and not too long. */
bool published_name_is_valid(const char *name);

/* A marker says that one address record of a name is ours. The record stays while it has any marker. */
struct marker {
    char owner[OWNER_TAG_SIZE];
    bool of_node;
    char holder[TXT_STRING_SIZE];    /* a node or a namespace */
    char address[IP_TEXT_MAX];       /* empty: the holder only keeps the name */
    char pinned_by[TXT_STRING_SIZE]; /* the node that wrote it without a quorum; or empty */
};
bool marker_parse(struct marker *out, const char *data);

/* The following strings are the caller's. */
char *marker_print(const struct marker *marker);
/* Where the markers of a name are. */
char *marker_name(const char *name);

/* The index lists the names that have markers, so that they are found without a zone transfer. In memory it
 * is {name: page}. */
char *name_index_page_name(const struct owner_tags *tags, const char *domain, int page);
/* Adds the entries of a page. Records that name nothing in the domain are skipped. */
void name_index_read(json_t *index, const char *domain, int page, json_t *records);
/* The page that has the name, or else one with space for it. */
int name_index_page_for(json_t *index, const char *name);

#endif
