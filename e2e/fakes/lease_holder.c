/* Writes to a file under a write lease, as a file server does. It gives the lease up when asked, and takes it
 * again. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

static int fd;

static void give_up(int number)
{
    (void)number;
    fcntl(fd, F_SETLEASE, F_UNLCK);
}

int main(int argc, char **argv)
{
    signal(SIGIO, give_up);
    fd = argc > 1 ? open(argv[1], O_RDWR | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd < 0 || fcntl(fd, F_SETLEASE, F_WRLCK) != 0)
        return 1;
    while (write(fd, "x", 1) == 1) {
        usleep(20000);
        fcntl(fd, F_SETLEASE, F_WRLCK);
    }
    return 1;
}
