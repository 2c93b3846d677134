/* See no_proxy.h. */
#include "base/no_proxy.h"

#include "base/mem.h"

#include <pthread.h>
#include <stdbool.h>
#include <string.h>

#define UPPER "NO_PROXY"
#define LOWER "no_proxy"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char *added;

void no_proxy_set(const char *hosts)
{
    pthread_mutex_lock(&lock);
    free(added);
    added = mem_strdup(hosts);
    pthread_mutex_unlock(&lock);
}

/* Go and libcurl take an empty variable for an absent one. */
static const char *value_of(const char *variable)
{
    const char *value = getenv(variable);
    return value && *value ? value : NULL;
}

static bool has_proxy(void)
{
    return value_of("HTTPS_PROXY") || value_of("https_proxy") || value_of("HTTP_PROXY") ||
           value_of("http_proxy") || value_of("ALL_PROXY") || value_of("all_proxy");
}

/* Go prefers one spelling and libcurl the other, and each falls back on the second. libcurl understands "*"
 * only by itself. */
char *no_proxy_value(const char *variable)
{
    const char *given = value_of(variable) ?: value_of(UPPER) ?: value_of(LOWER) ?: "";
    pthread_mutex_lock(&lock);
    char *value = added && has_proxy() && strcmp(given, "*") != 0
                      ? mem_printf("%s%s%s", given, *given ? "," : "", added)
                      : mem_strdup(getenv(variable));
    pthread_mutex_unlock(&lock);
    return value;
}

/* The two new entries are stored behind the array. */
char **no_proxy_environment(char *const *env)
{
    static const char *const variables[] = {UPPER, LOWER};
    mem_auto char *upper = no_proxy_value(UPPER), *lower = no_proxy_value(LOWER);
    const char *const values[] = {upper, lower};
    size_t slots = 3, count = 0, bytes = 2 * sizeof(UPPER "=") + strlen(upper ?: "") + strlen(lower ?: "");
    for (char *const *entry = env; *entry; entry++)
        slots++;
    char **copy = mem_zalloc(slots * sizeof(*copy) + bytes), *text = (char *)(copy + slots);
    for (; *env; env++)
        if (strncmp(*env, UPPER "=", strlen(UPPER "=")) != 0 &&
            strncmp(*env, LOWER "=", strlen(LOWER "=")) != 0)
            copy[count++] = *env;
    for (size_t i = 0; i < 2; i++) {
        if (!values[i])
            continue;
        copy[count++] = text;
        text = stpcpy(stpcpy(stpcpy(text, variables[i]), "="), values[i]) + 1;
    }
    return copy;
}
