/*
 * The first process of a server with pods (docs/internals/architecture.md#processes). It forks the kubelet's
 * and the control plane's, passes signals on, and starts them again if they crash or hang. It has no threads,
 * so it can fork at any time, and every child has the configuration that was read at the start.
 */
#include "base/child.h"
#include "host/host_system.h"
#include "output.h"
#include "server.h"
#include "server_options.h"

#include "base/clock.h"
#include "base/clock_agreed.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/watchdog.h"
#include "base/worker.h"
#include "cgroup/pod_freeze.h"
#include "codec/json.h"
#include "ipc/ipc.h"
#include "pack/disk_reserve.h"
#include "quarantine/quarantine.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define SECOND_US INT64_C(1000000)
#define CHECK_US (10 * SECOND_US)
#define SILENT_CHECKS_MAX 2
#define BACKOFF_MIN_US (SECOND_US / 10)
#define BACKOFF_MAX_US (10 * SECOND_US)
#define STABLE_US (60 * SECOND_US) /* a longer run resets the backoff */

/* For the kubelet's process, which ignores the signals of users: it has to outlast the control plane's stop.
 */
#define SIGNAL_STOP SIGRTMIN
#define SIGNAL_HALT_PODS (SIGRTMIN + 1)
#define SIGNAL_RELOAD_REFUSED (SIGRTMIN + 2) /* from the control plane */

struct child {
    const char *what;
    struct ipc *end;
    pid_t pid; /* 0: it is not running */
    unsigned silent_checks;
};

struct supervisor {
    struct server_arguments *arguments;
    server_run_fn *run_node;
    sigset_t signals, mask_of_children;
    struct child control, kubelet;
    int report[2];      /* the control plane writes how it has ended to the second */
    int signal;         /* the last one that asked for a reload or the end; 0: none */
    bool recovering;    /* the control plane has crashed, and not ended in order since */
    int64_t started_us; /* of the control plane, … */
    int64_t start_us;   /* … and when the next one is due */
    int64_t backoff_us, check_us;
    bool done;
    struct server_result result;
};

/* ---- the children ---- */

static void close_inherited_sockets(struct node_options *options)
{
    ipc_fds_close(&(struct ipc_fds){{options->listen_fd, options->kubelet_fd, options->dns_fd}});
    options->listen_fd = options->kubelet_fd = options->dns_fd = 0;
}

static int kubelet_main(struct supervisor *s)
{
    struct node_options *options = &s->arguments->node;
    sigset_t ending;
    int caught = 0;
    sigemptyset(&ending);
    sigaddset(&ending, SIGNAL_STOP);
    sigaddset(&ending, SIGNAL_HALT_PODS);
    close_inherited_sockets(options);
    watchdog_start(WATCHDOG_INTERVAL_US);
    quarantine_open_beside(options->data_dir, "kubelet");
    struct kubelet_process *process = kubelet_process_start(options, s->kubelet.end);
    sigwait(&ending, &caught);
    kubelet_process_stop(process, caught == SIGNAL_HALT_PODS);
    quarantine_close();
    watchdog_stop();
    return 0;
}

static int control_main(struct supervisor *s)
{
    struct node_options *options = &s->arguments->node;
    options->kubelet_process = s->control.end;
    ipc_listen(s->control.end);
    node_await_kubelet_process(s->control.end); /* which may have added to the quarantine */
    struct server_result result = s->run_node(s->arguments);
    json_auto_t *report = json_pack("{sb sb}", "ran", result.ran, "replace", result.replace);
    ipc_send(&(struct ipc_socket){.fd = s->report[1]}, report,
             &(struct ipc_fds){{options->listen_fd, options->kubelet_fd, options->dns_fd}});
    return result.status;
}

static void start_child(struct supervisor *s, struct child *child, const char *name,
                        int (*child_main)(struct supervisor *s))
{
    pid_t parent = getpid();
    ipc_set_present(child->end, true);
    child->silent_checks = 0;
    child->pid = fork();
    if (child->pid < 0) {
        log_error("server", "cannot start %s: %s", child->what, strerror(errno));
        ipc_set_present(child->end, false);
        child->pid = 0;
    } else if (!child->pid) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent)
            _exit(1);
        prctl(PR_SET_NAME, name);
        sigprocmask(SIG_SETMASK, &s->mask_of_children, NULL);
        exit(child_main(s));
    }
}

static void schedule_start(struct supervisor *s)
{
    int64_t now_us = clock_mono_us();
    s->backoff_us = worker_backoff(now_us > s->started_us + STABLE_US ? 0 : s->backoff_us, BACKOFF_MIN_US,
                                   BACKOFF_MAX_US);
    s->start_us = now_us + s->backoff_us;
}

static void start_children(struct supervisor *s)
{
    s->started_us = clock_mono_us();
    if (!s->kubelet.pid) {
        disk_reserve_share(); /* only the kubelet reserves */
        start_child(s, &s->kubelet, CHILD_KUBELET, kubelet_main);
    }
    if (s->kubelet.pid)
        start_child(s, &s->control, CHILD_CONTROL_PLANE, control_main);
    if (s->control.pid)
        close_inherited_sockets(&s->arguments->node);
    else
        schedule_start(s);
}

/* ---- their ends ---- */

static bool gives_up(const struct ipc_socket *socket, short events)
{
    (void)socket, (void)events;
    return false;
}

static void finish(struct supervisor *s, struct server_result result)
{
    s->done = true;
    s->result = result;
    if (s->kubelet.pid)
        kill(s->kubelet.pid, SIGNAL_STOP);
}

/* What a signal asks for while no control plane runs. */
static void obey_signal(struct supervisor *s)
{
    const struct server_arguments *a = s->arguments;
    bool with_host = s->signal == SIGPWR || (s->signal == SIGTERM && host_goes_down());
    if (with_host && s->kubelet.pid) {
        s->done = true;
        kill(s->kubelet.pid, SIGNAL_HALT_PODS);
    } else if (s->signal && (s->signal != SIGUSR2 || server_find_next(a->argc, a->argv))) {
        finish(s, (struct server_result){.replace = s->signal == SIGUSR2});
    }
    s->signal = 0;
}

static void log_end(const struct child *child, int status)
{
    if (WIFSIGNALED(status))
        log_error("server", "%s has crashed: %s", child->what, strsignal(WTERMSIG(status)));
    else
        log_error("server", "%s has failed with status %d", child->what, WEXITSTATUS(status));
}

/* The kubelet keeps the pods running for as long as the next starts fail. An update that is on trial has to
 * count its starts instead. */
static void recover(struct supervisor *s)
{
    mem_auto char *data_dir = realpath(s->arguments->node.data_dir, NULL);
    if (data_dir)
        pod_thaw_left(data_dir);
    s->recovering = true;
    obey_signal(s);
    if (!s->done && server_on_trial(s->arguments->node.data_dir))
        finish(s, (struct server_result){.status = 1});
    schedule_start(s);
}

static void on_control_ended(struct supervisor *s, int status)
{
    struct node_options *options = &s->arguments->node;
    json_auto_t *report = NULL;
    struct ipc_fds sockets = {0};
    ipc_receive(&(struct ipc_socket){s->report[0], gives_up, NULL}, &report, &sockets);
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : 1;
    if (report && (!s->recovering || code != 1 || json_bool_at(report, "ran"))) {
        options->listen_fd = sockets.fd[0];
        options->kubelet_fd = sockets.fd[1];
        options->dns_fd = sockets.fd[2];
        finish(s, (struct server_result){.status = code, .replace = json_bool_at(report, "replace")});
        return;
    }
    if (s->kubelet.pid)
        log_end(&s->control, status);
    recover(s);
}

/* The control plane has started rows that are gone now, so both begin anew. */
static void on_kubelet_ended(struct supervisor *s, int status)
{
    if (status || !s->done)
        log_end(&s->kubelet, status);
    if (s->control.pid)
        kill(s->control.pid, SIGKILL);
}

/* Others are children of the previous version, from before a reload, or orphans in a container. */
static void reap(struct supervisor *s)
{
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        struct child *child = pid == s->control.pid   ? &s->control
                              : pid == s->kubelet.pid ? &s->kubelet
                                                      : NULL;
        if (!child)
            continue;
        child->pid = 0;
        ipc_set_present(child->end, false);
        (child == &s->control ? on_control_ended : on_kubelet_ended)(s, status);
    }
}

/* Each child has a watchdog for its deadlocks. This is for one that runs no thread any more. */
static void check(struct child *child)
{
    bool responds = !child->pid || ipc_was_alive(child->end) || watchdog_waits_for_io(child->pid);
    child->silent_checks = responds ? 0 : child->silent_checks + 1;
    if (child->silent_checks < SILENT_CHECKS_MAX)
        return;
    log_error("server", "%s hangs, and does not wait for the disk: killing it", child->what);
    kill(child->pid, SIGKILL);
}

/* ---- the loop ---- */

/* A request to end outranks one to reload. */
static void on_signal(struct supervisor *s, int number)
{
    if (number != SIGUSR2 || !s->signal)
        s->signal = number;
    if (s->control.pid)
        kill(s->control.pid, number);
    else if (!s->done)
        obey_signal(s);
}

static void take_turn(struct supervisor *s)
{
    bool starts = !s->control.pid && !s->done;
    int64_t now_us = clock_mono_us(), wait_us = MIN(s->check_us, starts ? s->start_us : INT64_MAX) - now_us;
    if (starts && now_us >= s->start_us) {
        start_children(s);
    } else if (now_us >= s->check_us) {
        s->check_us = now_us + CHECK_US;
        check(&s->control);
        check(&s->kubelet);
        watchdog_feed();
    } else {
        int number = sigtimedwait(&s->signals, NULL,
                                  &(struct timespec){wait_us / SECOND_US, wait_us % SECOND_US * 1000});
        if (number == SIGCHLD)
            reap(s);
        else if (number == SIGNAL_RELOAD_REFUSED)
            s->signal = s->signal == SIGUSR2 ? 0 : s->signal;
        else if (number > 0)
            on_signal(s, number);
    }
}

void server_report_refused_reload(const struct server_arguments *arguments)
{
    if (arguments->node.kubelet_process)
        kill(getppid(), SIGNAL_RELOAD_REFUSED);
}

struct server_result server_supervise(struct server_arguments *arguments, const sigset_t *signals,
                                      server_run_fn *run_node)
{
    struct ipc *ends[2];
    struct supervisor s = {.arguments = arguments, .run_node = run_node, .signals = *signals};
    struct err err;
    sigset_t before;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, s.report) ? err_set_errno(&err, "socketpair")
                                                                     : ipc_new(ends, &err)) {
        output_error("%s", err.message);
        return (struct server_result){.status = 1};
    }
    s.control = (struct child){.what = "the control plane", .end = ends[0]};
    s.kubelet = (struct child){.what = "the kubelet", .end = ends[1]};
    clock_share();
    signal(SIGCHLD, SIG_DFL);
    sigaddset(&s.signals, SIGCHLD);
    sigaddset(&s.signals, SIGNAL_RELOAD_REFUSED);
    sigprocmask(SIG_BLOCK, &s.signals, &before);
    s.mask_of_children = before;
    sigaddset(&s.mask_of_children, SIGNAL_STOP);
    sigaddset(&s.mask_of_children, SIGNAL_HALT_PODS);
    watchdog_claim(WATCHDOG_INTERVAL_US);
    while (!s.done || s.kubelet.pid)
        take_turn(&s);
    watchdog_release();
    signal(SIGNAL_RELOAD_REFUSED, SIG_IGN); /* which discards one that is pending */
    signal(SIGNAL_RELOAD_REFUSED, SIG_DFL);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return s.result;
}
