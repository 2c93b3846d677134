/* katena kubeconfig: prints what the first start of a server wrote, or makes one for somebody else. */
#include "commands.h"
#include "settings.h"

#include "base/timefmt.h"
#include "pki/pki.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#define GROUPS_MAX 32
#define TTL_DEFAULT_US (365LL * 24 * 3600 * 1000000)

static const char usage[] =
    "Print the administrator's kubeconfig of a node, or make one for another user.\n\n"
    "Usage:\n"
    "  katena kubeconfig                        the administrator's\n"
    "  katena kubeconfig --user NAME >FILE      a new one for NAME, who may do what RBAC grants\n\n"
    "Options:\n"
    "  --user NAME      whom it is for\n"
    "  --group GROUP    which group the user belongs to; may be given several times\n"
    "  --ttl DURATION   how long it is good, such as 30d (default 365d); it cannot be taken back before\n"
    "  --data-dir DIR   the node's data (default " DEFAULT_DATA_DIR ")\n";

struct arguments {
    const char *data_dir;
    const char *user;
    const char *groups[GROUPS_MAX];
    size_t group_count;
    int64_t ttl_us;
};

static int print_file(const char *path)
{
    FILE *file = fopen(path, "r");
    if (!file) {
        fprintf(stderr, "katena: cannot read %s: %s\n", path, strerror(errno));
        if (errno == ENOENT)
            fputs("Start the node first (katena server), or name its data with --data-dir.\n", stderr);
        return 1;
    }
    char block[4096];
    for (size_t n; (n = fread(block, 1, sizeof(block), file)) > 0;)
        fwrite(block, 1, n, stdout);
    fclose(file);
    return 0;
}

static int print_new(const struct arguments *a)
{
    struct err err = {0};
    buf_auto struct buf text = BUF_INIT;
    if (pki_user_kubeconfig(a->data_dir, a->user, a->groups, a->group_count, a->ttl_us / 1000000, &text,
                            &err)) {
        fprintf(stderr, "katena: %s\n", err.message);
        if (err.code == ERR_NOT_FOUND)
            fputs("Start the node first (katena server), or name its data with --data-dir.\n", stderr);
        return 1;
    }
    fwrite(text.data, 1, text.len, stdout);
    return 0;
}

/* 0, or what to exit with. */
static int take(struct arguments *a, int option)
{
    switch (option) {
    case 'd':
        a->data_dir = optarg;
        return 0;
    case 'u':
        a->user = optarg;
        return 0;
    case 'g':
        if (a->group_count == GROUPS_MAX) {
            fprintf(stderr, "katena: more than %d groups\n", GROUPS_MAX);
            return 2;
        }
        a->groups[a->group_count++] = optarg;
        return 0;
    case 't':
        if (timefmt_duration(optarg, &a->ttl_us) && a->ttl_us >= 1000000)
            return 0;
        fprintf(stderr, "katena: --ttl takes a duration such as 12h or 30d, not \"%s\"\n", optarg);
        return 2;
    default:
        fputs("Run 'katena kubeconfig --help' for usage.\n", stderr);
        return 2;
    }
}

int cmd_kubeconfig(int argc, char **argv)
{
    static const struct option options[] = {
        {"data-dir", required_argument, NULL, 'd'}, {"user", required_argument, NULL, 'u'},
        {"group", required_argument, NULL, 'g'},    {"ttl", required_argument, NULL, 't'},
        {"help", no_argument, NULL, 'h'},           {NULL, 0, NULL, 0}};
    struct arguments a = {.ttl_us = TTL_DEFAULT_US};
    for (int c; (c = getopt_long(argc, argv, "h", options, NULL)) != -1;) {
        if (c == 'h') {
            fputs(usage, stdout);
            return 0;
        }
        int rc = take(&a, c);
        if (rc)
            return rc;
    }
    if (optind < argc) {
        fprintf(stderr, "katena: unexpected argument \"%s\"\n", argv[optind]);
        return 2;
    }
    if (!a.user && a.group_count) {
        fputs("katena: --group is for a new kubeconfig: name its --user\n", stderr);
        return 2;
    }
    if (a.user && !*a.user) {
        fputs("katena: --user takes a name\n", stderr);
        return 2;
    }
    a.data_dir = a.data_dir ?: settings_data_dir();
    if (a.user)
        return print_new(&a);
    char path[4096];
    snprintf(path, sizeof(path), "%s/kubeconfig", a.data_dir);
    return print_file(path);
}
