/* See host_system.h. */
#include "host/host_system.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/subprocess.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ASK_US 5000000

void host_node_name(char *out, size_t size)
{
    char host[HOST_NAME_MAX + 1] = "";
    gethostname(host, sizeof(host));
    size_t n = 0;
    for (const char *p = host; *p && p < host + size - 1; p++) {
        char c = (char)tolower((unsigned char)*p);
        bool inner = n > 0 && (c == '-' || c == '.');
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || inner)
            out[n++] = c;
    }
    while (n && (out[n - 1] == '-' || out[n - 1] == '.'))
        n--;
    out[n] = '\0';
    if (!n)
        snprintf(out, size, "node");
}

static bool openrc_goes_down(void)
{
    buf_auto struct buf runlevel = BUF_INIT;
    return !file_read(&runlevel, "/run/openrc/softlevel", NULL) && !strcmp(buf_str(&runlevel), "shutdown");
}

/* Init systems end a service in the same way for a restart and for the power button, so they have to be
 * asked. */
bool host_goes_down(void)
{
    if (openrc_goes_down())
        return true;
    buf_auto struct buf state = BUF_INIT;
    mem_auto char *systemctl = getenv("INVOCATION_ID") ? subprocess_find("systemctl") : NULL;
    const char *const argv[] = {systemctl, "show", "--property=SystemState", "--value", NULL};
    struct err err;
    if (systemctl &&
        subprocess_run(&(struct subprocess_call){.argv = argv, .timeout_us = ASK_US}, &state, &err))
        log_warn("node",
                 "systemd does not report whether the host is shutting down, so pods keep running: %s",
                 err.message);
    return !strcmp(buf_str(&state), "stopping\n");
}
