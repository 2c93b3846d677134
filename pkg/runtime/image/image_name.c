/* See image_name.h. */
#include "image/image_name.h"

#include "base/mem.h"

#include <ctype.h>
#include <pthread.h>
#include <regex.h>
#include <stdbool.h>
#include <string.h>

#define HOST_PART "([A-Za-z0-9]|[A-Za-z0-9][A-Za-z0-9-]*[A-Za-z0-9])"
#define HOST HOST_PART "(\\." HOST_PART ")*(:[0-9]+)?"
#define PATH_PART "[a-z0-9]+((\\.|_|__|-+)[a-z0-9]+)*"
#define TAG "[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}"
#define DIGEST "[A-Za-z][A-Za-z0-9]*([-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}"

static regex_t pattern;
static bool compiled;

static void compile(void)
{
    compiled = !regcomp(&pattern, "^(" HOST "/)?" PATH_PART "(/" PATH_PART ")*(:" TAG ")?(@" DIGEST ")?$",
                        REG_EXTENDED | REG_NOSUB);
}

static bool is_valid(const char *name)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, compile);
    return !compiled || regexec(&pattern, name, 0, NULL, 0) == 0; /* without it the runtime will say */
}

char *image_name_repository(const char *name)
{
    char *out mem_auto = mem_strndup(name, strcspn(name, "@"));
    char *slash = strrchr(out, '/'), *tag = strchr(slash ? slash : out, ':');
    if (tag)
        *tag = '\0';
    size_t first = strcspn(out, "/");
    bool has_host = out[first] && (strcspn(out, ".:") < first || strncmp(out, "localhost/", 10) == 0);
    bool hub = !strncmp(out, "docker.io/", 10) || !strncmp(out, "index.docker.io/", 16);
    const char *path = hub ? out + first + 1 : out;
    return has_host && !hub ? mem_strdup(out)
                            : mem_printf("docker.io/%s%s", strchr(path, '/') ? "" : "library/", path);
}

char *image_name_full(const char *name)
{
    char *repository mem_auto = image_name_repository(name);
    const char *slash = strrchr(name, '/'), *behind = strchr(name, '@') ?: strchr(slash ? slash : name, ':');
    return mem_printf("%s%s", repository, behind ? behind : ":latest");
}

char *image_name_problem(const char *name)
{
    if (is_valid(name))
        return NULL;
    char *repository mem_auto = image_name_repository(name);
    const char *path = strchr(repository, '/') + 1;
    for (const char *p = path; *p; p++)
        if (isupper((unsigned char)*p))
            return mem_printf("invalid reference format: repository name (%s) must be lowercase", path);
    return mem_strdup("invalid reference format");
}
