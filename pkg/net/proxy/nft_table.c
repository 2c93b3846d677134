/* See nft_table.h. */
#include "proxy/nft_table.h"

#include "base/log.h"
#include "base/mem.h"
#include "proxy/nft.h"

#include <pthread.h>
#include <string.h>

struct nft_table {
    const char *name;
    struct nft_watch *watch;
    pthread_mutex_t lock; /* for the next, and for the kernel's table */
    char *contents;       /* NULL: it has not been set */
};

struct nft_table *nft_table_new(const char *name)
{
    struct nft_table *t = mem_zalloc(sizeof(*t));
    t->name = name;
    pthread_mutex_init(&t->lock, NULL);
    return t;
}

void nft_table_free(struct nft_table *t)
{
    nft_watch_stop(t->watch);
    pthread_mutex_destroy(&t->lock);
    free(t->contents);
    free(t);
}

static int replace(const char *name, const char *contents, struct err *err)
{
    mem_auto char *table = *contents ? mem_printf("table %s {\n%s}\n", name, contents) : NULL;
    mem_auto char *commands = mem_printf("add table %s\ndelete table %s\n%s", name, name, table ?: "");
    return nft_run(commands, err);
}

static void on_change(void *arg)
{
    struct nft_table *t = arg;
    mem_auto char *command = mem_printf("list table %s", t->name);
    json_auto_t *listed = NULL;
    struct err err;
    pthread_mutex_lock(&t->lock);
    if (t->contents && *t->contents && nft_list(&listed, command, &err) &&
        replace(t->name, t->contents, &err))
        log_warn("proxy", "cannot restore the nftables table %s: %s", t->name, err.message);
    pthread_mutex_unlock(&t->lock);
}

int nft_table_set(struct nft_table *t, const char *contents, struct err *err)
{
    if (*contents && !t->watch && nft_watch_start(&t->watch, on_change, t, err))
        return err->code;
    pthread_mutex_lock(&t->lock);
    int rc = t->contents && !strcmp(t->contents, contents) ? 0 : replace(t->name, contents, err);
    if (!rc) {
        free(t->contents);
        t->contents = mem_strdup(contents);
    }
    pthread_mutex_unlock(&t->lock);
    if (!rc && !*contents) {
        nft_watch_stop(t->watch);
        t->watch = NULL;
    }
    return rc;
}

void nft_table_remove(const char *name)
{
    replace(name, "", &(struct err){0});
}
