/* See hostname.h. */
#include "ingress/gateway/hostname.h"

#include <string.h>

bool hostname_is_valid(const char *hostname)
{
    const char *name = strncmp(hostname, "*.", 2) ? hostname : hostname + 2;
    const size_t len = strlen(name);
    if (!*hostname)
        return true;
    return len && strlen(hostname) <= HOSTNAME_MAX && *name != '.' && name[len - 1] != '.' &&
           !strstr(name, "..") && strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.") == len;
}

bool hostname_covers(const char *wide, const char *narrow)
{
    const size_t wide_len = strlen(wide), narrow_len = strlen(narrow);
    if (*wide != '*')
        return !*wide || !strcmp(wide, narrow);
    return narrow_len >= wide_len && !strcmp(narrow + narrow_len - wide_len + 1, wide + 1);
}

bool hostname_widen(char hostname[HOSTNAME_MAX + 1])
{
    if (!*hostname)
        return false;
    const char *domain = strchr(hostname + (*hostname == '*' ? 2 : 1), '.');
    if (domain)
        memmove(hostname + 1, domain, strlen(domain) + 1);
    *hostname = domain ? '*' : '\0';
    return true;
}

int hostname_precedence(const char *hostname)
{
    return *hostname && *hostname != '*' ? HOSTNAME_MAX + 1 : (int)strlen(hostname);
}
