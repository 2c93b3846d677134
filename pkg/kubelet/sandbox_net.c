/* See sandbox_net.h. */
#include "kubelet/sandbox_net.h"

#include "base/mem.h"
#include "base/tool.h"
#include "kubelet/processes.h"
#include "pack/flow.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>

#define TOOL_US INT64_C(30000000)

/* What CRIU sends to the sockets that it restores has this mark. */
#define DROP_ALL(hook) \
    "chain " hook " { type filter hook " hook " priority -400; meta mark != 0xc114 drop; }; "
#define OPEN "add table inet katena-move; delete table inet katena-move"
#define SHUT "table inet katena-move { " DROP_ALL("input") DROP_ALL("output") "}"

/* 0: it is gone. */
static long long pid_of(const json_t *pod, const char *id)
{
    json_auto_t *pids = NULL;
    struct err err;
    if (id)
        processes_list(pod, id, &pids, &err);
    return json_integer_value(json_array_get(pids, 0));
}

/* The calling thread is in the sandbox's network for as long as fn takes, and so is what it starts. */
static int within(const json_t *pod, const char *id, int (*fn)(const char *, struct err *), const char *arg,
                  struct err *err)
{
    long long pid = pid_of(pod, id);
    if (!pid)
        return 0;
    mem_auto char *path = mem_printf("/proc/%lld/ns/net", pid);
    flow_auto_fd int host = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    flow_auto_fd int sandbox = open(path, O_RDONLY | O_CLOEXEC);
    if (host < 0 || sandbox < 0 || setns(sandbox, CLONE_NEWNET))
        return err_set_errno(err, "enter the pod's network");
    int rc = fn(arg, err);
    if (setns(host, CLONE_NEWNET))
        abort();
    return rc;
}

static int run_nft(const char *commands, struct err *err)
{
    mem_auto char *nft = tool_find("nft");
    if (!nft)
        return err_set(err, ERR_NOT_FOUND, "the program nft is not installed");
    const char *const argv[] = {nft, commands, NULL};
    return tool_run(&(struct tool_call){.argv = argv, .timeout_us = TOOL_US}, NULL, err);
}

int sandbox_net_shut(const json_t *pod, const char *id, bool shut, struct err *err)
{
    return within(pod, id, run_nft, shut ? SHUT : OPEN, err);
}

static int count_established(long long pid, const char *table)
{
    mem_auto char *path = mem_printf("/proc/%lld/net/%s", pid, table);
    FILE *file = fopen(path, "re");
    char line[512], state[3];
    int count = 0;
    if (!file)
        return 0;
    while (fgets(line, sizeof(line), file))
        count += sscanf(line, "%*s %*s %*s %2s", state) == 1 && !strcmp(state, "01");
    fclose(file);
    return count;
}

int sandbox_net_connections(const json_t *pod, const char *id)
{
    long long pid = pid_of(pod, id);
    return count_established(pid, "tcp") + count_established(pid, "tcp6");
}
