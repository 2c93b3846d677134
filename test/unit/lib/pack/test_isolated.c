/* The child process that reads and writes volumes: what it produces, what it can reach, and how it ends. */
#include "unit.h"

#include "base/mem.h"
#include "pack/process_internal.h"
#include "scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sys/xattr.h>

#define sh(command) assert_int_equal(system("set -e; " command), 0)

static struct scratch scratch;
static struct buf packed;
static struct err err;
static struct pack_limits usual_limits;

static int begin(void **state)
{
    (void)state;
    usual_limits = pack_limits;
    scratch_make_in_memory(&scratch);
    return chdir(scratch.path) ||
           system("mkdir a b && echo secret >key && head -c 600000 /dev/urandom >a/large");
}

/* No case leaves a process. */
static int end(void **state)
{
    (void)state;
    pack_limits = usual_limits;
    buf_free(&packed);
    scratch_remove(&scratch);
    return waitpid(-1, NULL, WNOHANG) != -1;
}

static void need_root(void)
{
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip();
}

static int pack(struct pack_reading how)
{
    buf_clear(&packed);
    return pack_isolated("a", sink_of_buf(&packed), &how, &err);
}

static int unpack(struct pack_writing how)
{
    struct source_bytes bytes = {packed.data, packed.len};
    int rc = pack_unpack_isolated("b", source_of_bytes(&bytes), &how, &err);
    assert_true(rc || !bytes.len);
    return rc;
}

static void assert_error(int rc, int code, const char *words)
{
    assert_int_equal(rc, code);
    if (!strstr(err.message, words))
        fail_msg("\"%s\" lacks \"%s\"", err.message, words);
}

static void assert_packs_to(const char *folder, const struct buf *expected)
{
    buf_auto struct buf bytes = BUF_INIT;
    assert_int_equal(pack_folder(folder, sink_of_buf(&bytes), &(struct pack_options){.compress = true}, &err),
                     0);
    assert_int_equal(bytes.len, expected->len);
    assert_memory_equal(bytes.data, expected->data, bytes.len);
}

static void the_child_packs_and_unpacks_the_same_bytes(void **state)
{
    static const uint32_t capability[5] = {0x02000001, 1 << 10};
    (void)state;
    need_root();
    sh("cd a; mkdir -p d/e m ../b/large/in/the/way; seq 100000 >d/e/text; ln d/e/text twin; ln -s ../key "
       "link; "
       "mkfifo pipe; mknod null c 1 3; truncate -s 5G sparse; echo end >>sparse; chown -h 70:71 . link large "
       "d; "
       "chmod 6750 large; chmod 0 d; echo hidden >m/below; mount -t tmpfs none m");
    assert_int_equal(setxattr("a/large", "security.capability", capability, sizeof(capability), 0), 0);
    assert_int_equal(setxattr("a/d", "trusted.note", "x", 1, 0), 0);
    int rc = pack((struct pack_reading){.compress = true});
    assert_packs_to("a", &packed);
    assert_int_equal(umount("a/m") ?: rc, 0);
    assert_int_equal(unpack((struct pack_writing){0}), 0);
    assert_packs_to("b", &packed);
}

static void damaged_packs_are_refused(void **state)
{
    (void)state;
    assert_int_equal(pack((struct pack_reading){0}), 0);
    packed.len--;
    assert_int_equal(unpack((struct pack_writing){0}), ERR_CORRUPT);
    packed.len++;
    *(char *)memmem(packed.data, packed.len, "large", 5) = '/';
    assert_error(unpack((struct pack_writing){0}), ERR_CORRUPT, "invalid file name");
}

/* ---- confinement ---- */

static bool opens(const char *path, int flags)
{
    flow_auto_fd int fd = open(path, flags);
    return fd >= 0;
}

/* Returns the number of the first check that fails. */
static int check_confined(uint64_t task, const char *key)
{
    int dir = open("a", O_PATH);
    struct {
        struct file_handle handle;
        char bytes[MAX_HANDLE_SZ];
    } named = {.handle.handle_bytes = MAX_HANDLE_SZ};
    name_to_handle_at(AT_FDCWD, key, &named.handle, &(int){0}, 0);
    mem_auto char *from_above = mem_printf("../../../../..%s", key);
    if (process_confine(dir, &(struct process_job){.task = task, .memory_bytes = 1 << 30}, &err))
        return 1;
    int file = open("/large", O_RDONLY);
    const bool checks[] = {
        file >= 0,
        !opens(key, O_RDONLY),
        !opens("/../key", O_RDONLY),
        !opens(from_above, O_RDONLY),
        openat(dir, "../key", O_RDONLY) < 0,
        open_by_handle_at(file, &named.handle, O_RDONLY) < 0,
        !opens("/zero", O_RDONLY) && errno == EACCES,
        opens("/large", O_WRONLY) == (task == PROCESS_UNPACK),
        chroot("/") != 0,
        mount("tmpfs", "/", "tmpfs", 0, NULL) != 0,
        ioctl(file, FIONREAD, &(int){0}) != 0,
        socket(AF_UNIX, SOCK_STREAM, 0) < 0,
        !getenv("KATENA_TOKEN"),
    };
    for (size_t i = 0; i < sizeof(checks) / sizeof(*checks); i++)
        if (!checks[i])
            return 2 + (int)i;
    return 0;
}

static void the_child_reaches_nothing_but_its_volume(void **state)
{
    (void)state;
    need_root();
    sh("mount -t tmpfs none a; touch a/large; mknod a/zero c 1 5; head -c 1 a/zero >/dev/null");
    for (uint64_t task = PROCESS_PACK; task <= PROCESS_UNPACK; task++) {
        int status;
        pid_t pid = fork();
        if (!pid)
            _exit(setenv("KATENA_TOKEN", "secret", 1) ?: check_confined(task, scratch_file(&scratch, "key")));
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_int_equal(WIFEXITED(status) ? WEXITSTATUS(status) : -1, 0);
    }
    assert_int_equal(umount("a"), 0);
}

static int inspect(void *arg, const struct pack_file *file, struct buf *note, struct err *why)
{
    mem_auto char *command =
        mem_printf("cd /proc/%d && [ \"$(ls root/)\" = large ] && grep -q '^Seccomp:.2' status && "
                   "grep -q '^NoNewPrivs:.1' status && grep -q '^CapPrm:.0*20000a$' status",
                   file->process->pid);
    (void)note, (void)why;
    *(int *)arg = system(command);
    return 0;
}

static void a_running_child_is_confined(void **state)
{
    int status = -1;
    (void)state;
    need_root();
    assert_int_equal(pack((struct pack_reading){.put = inspect, .arg = &status}), 0);
    assert_int_equal(status, 0);
}

/* ---- failures ---- */

static int ignore_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *why)
{
    (void)arg, (void)offset, (void)data, (void)len, (void)why;
    return 0;
}

static int signal_and_read(void *signal, const struct pack_file *file, struct buf *note, struct err *why)
{
    (void)note;
    kill(file->process->pid, *(int *)signal);
    return pack_file_read(file, 0, (uint64_t)file->st.st_size, ignore_piece, NULL, why);
}

static void a_child_that_dies_or_stalls_fails_its_copy_alone(void **state)
{
    (void)state;
    assert_error(pack((struct pack_reading){.put = signal_and_read, .arg = &(int){SIGKILL}}), ERR_IO,
                 "signal 9");
    pack_limits.stall_ms = 1000;
    assert_error(pack((struct pack_reading){.put = signal_and_read, .arg = &(int){SIGSTOP}}), ERR_IO,
                 "no progress");
    pack_limits = usual_limits;
    assert_int_equal(pack((struct pack_reading){.put = signal_and_read, .arg = &(int){SIGTERM}}), 0);
}

static void the_memory_of_a_child_is_limited(void **state)
{
    (void)state;
#ifdef KATENA_WATCHED_MALLOC
    skip();
#endif
    pack_limits.memory_bytes = 8 << 20;
    assert_int_equal(pack((struct pack_reading){0}), 0);
    for (int i = 0; i < 40000; i++) {
        mem_auto char *name = mem_printf("a/%0250d", i);
        assert_int_equal(mknod(name, S_IFIFO, 0), 0);
    }
    assert_error(pack((struct pack_reading){0}), ERR_IO, "memory");
}

static int stop_at_zero(void *countdown, struct err *why)
{
    return --*(int *)countdown > 0 ? 0 : err_set(why, ERR_UNAVAILABLE, "stopped");
}

static int unpack_to_frozen(int beats)
{
    struct source_bytes bytes = {packed.data, packed.len};
    const struct pack_writing how = {.heartbeat = {stop_at_zero, &beats}};
    return pack_unpack_isolated("b", source_of_bytes(&bytes), &how, &err);
}

/* A write to a frozen file system cannot be interrupted. The shell thaws it also if the test dies. */
static void a_child_in_uninterruptible_io_is_left_behind(void **state)
{
    char line[8];
    (void)state;
    need_root();
    assert_int_equal(pack((struct pack_reading){0}), 0);
    sh("truncate -s 8M disk; mkfs.ext4 -q disk; mount -o loop disk b; mkfifo frozen");
    FILE *freezer = popen("fsfreeze -f b; echo >frozen; read -r line; fsfreeze -u b", "we");
    FILE *frozen = fopen("frozen", "re");
    assert_non_null(fgets(line, sizeof(line), frozen));
    fclose(frozen);
    pack_limits.stall_ms = 2000;
    int stalled = unpack_to_frozen(INT32_MAX), stopped = unpack_to_frozen(3),
        refused = unpack_to_frozen(INT32_MAX);
    struct err why = err;
    pack_limits = usual_limits;
    int other = pack((struct pack_reading){0});
    pclose(freezer);
    assert_int_equal(stalled, ERR_IO);
    assert_int_equal(stopped, ERR_UNAVAILABLE);
    assert_int_equal(other, 0);
    err = why;
    assert_error(refused, ERR_IO, "still blocked");
    assert_int_equal(unpack((struct pack_writing){0}), 0);
    sh("cmp a/large b/large; umount b");
}

/* ---- messages ---- */

static int read_forged(struct message message)
{
    static const char body[PACK_PIECE];
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    flow_auto_fd int child = ends[1];
    process_auto struct pack_process p = {.socket = ends[0], .dir = -1, .passed = -1};
    assert_int_equal(write(child, &message, sizeof(message)), sizeof(message));
    if (message.len <= 100)
        assert_int_equal(write(child, body, message.len), message.len);
    assert_int_equal(write(child, &(struct message){.kind = MESSAGE_RESULT}, sizeof(message)),
                     sizeof(message));
    return pack_file_read(&(struct pack_file){.process = &p}, PACK_PIECE, PACK_PIECE + 100, ignore_piece,
                          NULL, &err);
}

static void messages_of_the_child_are_checked(void **state)
{
    static const struct message forged[] = {
        {MESSAGE_PIECE, 100, 0, 0},
        {MESSAGE_PIECE, 99, PACK_PIECE, 0},
        {MESSAGE_PIECE, 99, PACK_PIECE + 1, 0},
        {MESSAGE_PIECE, 100, 2 * PACK_PIECE, 0},
        {MESSAGE_PIECE, UINT32_MAX, PACK_PIECE, 0},
        {MESSAGE_DATA, 100, PACK_PIECE, 0},
        {MESSAGE_DONE, 0, 0, 0},
        {MESSAGE_DONE, 0, (uint64_t)-ERR_TIMEOUT, 0},
    };
    (void)state;
    assert_int_equal(read_forged((struct message){MESSAGE_PIECE, 100, PACK_PIECE, 0}), 0);
    for (size_t i = 0; i < sizeof(forged) / sizeof(*forged); i++)
        assert_int_equal(read_forged(forged[i]), ERR_IO);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static const struct CMUnitTest tests[] = {
    TEST(the_child_packs_and_unpacks_the_same_bytes),       TEST(damaged_packs_are_refused),
    TEST(the_child_reaches_nothing_but_its_volume),         TEST(a_running_child_is_confined),
    TEST(a_child_that_dies_or_stalls_fails_its_copy_alone), TEST(the_memory_of_a_child_is_limited),
    TEST(a_child_in_uninterruptible_io_is_left_behind),     TEST(messages_of_the_child_are_checked),
};
UNIT_MAIN(tests)
