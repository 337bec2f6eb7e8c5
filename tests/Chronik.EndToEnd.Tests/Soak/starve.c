// A library for LD_PRELOAD that stalls single threads, as a crowded machine does. PreloadLibrary compiles it.
// A timer counts the processor time of the process. Its signal goes to the thread that is running, wherever that is and whatever it holds.
#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <sys/time.h>
#include <time.h>

enum { WORK_BETWEEN_STALLS_US = 100000, LONGEST_STALL_MS = 200 };

static void stall(int signal)
{
    (void)signal;
    int interrupted_errno = errno;
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now); // Its last digits are random enough, and a handler must not call rand.
    nanosleep(&(struct timespec){.tv_nsec = now.tv_nsec % LONGEST_STALL_MS * 1000000}, NULL);
    errno = interrupted_errno;
}

__attribute__((constructor)) static void start_timer(void)
{
    struct sigaction action = {.sa_handler = stall, .sa_flags = SA_RESTART};
    sigfillset(&action.sa_mask);
    sigaction(SIGPROF, &action, NULL);
    struct timeval interval = {.tv_usec = WORK_BETWEEN_STALLS_US};
    setitimer(ITIMER_PROF, &(struct itimerval){interval, interval}, NULL);
}
