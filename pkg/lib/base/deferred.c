/* See deferred.h. The only lock is the dynamic linker's: concurrent threads resolve the same address. */
#include "base/deferred.h"

#include "base/log.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOT_RUN 127 /* as the dynamic linker ends a program that lacks a library */

/* NULL: dlerror tells why. The library stays for good. */
static void *find(const struct deferred_function *function)
{
    void *library = dlopen(function->library, RTLD_LAZY);
    if (!library)
        return NULL;
    return *function->version ? dlvsym(library, function->name, function->version)
                              : dlsym(library, function->name);
}

void *deferred__bind(struct deferred_function *function)
{
    int before = errno;
    void *address = find(function);
    if (!address) {
        log_error("library", "cannot call %s: %s", function->name, dlerror());
        _exit(NOT_RUN);
    }
    function->address = address;
    errno = before;
    return address;
}

static _Noreturn void find_all(const struct deferred_function *function, int complaints)
{
    while (function->name && find(function))
        function++;
    const char *why = function->name ? dlerror() : NULL;
    _exit(why && write(complaints, why, strlen(why)) < 0);
}

int deferred_check(const struct deferred_function *functions, struct err *err)
{
    char why[ERR_MESSAGE_MAX] = "";
    int ends[2], status = 0;
    if (pipe2(ends, O_CLOEXEC))
        return err_set_errno(err, "check the shared libraries");
    pid_t pid = fork();
    if (pid == 0)
        find_all(functions, ends[1]);
    int rc = pid < 0 ? err_set_errno(err, "check the shared libraries") : 0;
    close(ends[1]);
    if (!rc && TEMP_FAILURE_RETRY(read(ends[0], why, sizeof(why) - 1)) < 0)
        rc = err_set_errno(err, "check the shared libraries");
    close(ends[0]);
    if (pid > 0)
        TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
    if (rc || (!*why && !status))
        return rc;
    return err_set(err, ERR_UNAVAILABLE, "%s; install the packages that the katena package depends on",
                   *why ? why : "a shared library is damaged");
}
