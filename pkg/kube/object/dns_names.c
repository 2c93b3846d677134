/* See dns_names.h. */
#include "object/dns_names.h"

#include "object/names.h"

#define NAME_LENGTH_MAX 253
#define LABEL_LENGTH_MAX 63

bool dns_name_fits(const char *name)
{
    for (const char *at = name;; at++) {
        size_t len = strcspn(at, ".");
        if (!len || len > LABEL_LENGTH_MAX)
            return false;
        at += len;
        if (!*at)
            return at - name <= NAME_LENGTH_MAX;
    }
}

bool dns_name_is_host(const char *name)
{
    return dns_name_fits(name) && name_check_dns_subdomain(&(struct name_faults){.count = 0}, name);
}

bool dns_name_is_within(const char *name, const char *domain)
{
    size_t len = strlen(name), tail = strlen(domain);
    return tail && len >= tail && !strcmp(name + len - tail, domain) &&
           (len == tail || name[len - tail - 1] == '.');
}
