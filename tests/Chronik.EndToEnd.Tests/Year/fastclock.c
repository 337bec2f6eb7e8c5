// A library for LD_PRELOAD that sets all clocks of a node ahead. FastClock.cs compiles it, and writes the number of seconds into the
// file that FAST_CLOCK_FILE names. All nodes map that file, so their clocks move at the same moment.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static const _Atomic int64_t *seconds_ahead;
static int (*system_gettime)(clockid_t, struct timespec *);
static int (*system_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);

// The constructor of another library may ask for the time before this one has run. There is only one thread then.
__attribute__((constructor)) static void prepare(void)
{
    if (seconds_ahead != NULL) return;
    system_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    system_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
    int file = open(getenv("FAST_CLOCK_FILE"), O_RDONLY);
    void *shared = mmap(NULL, sizeof *seconds_ahead, PROT_READ, MAP_SHARED, file, 0);
    if (shared == MAP_FAILED) abort();
    close(file);
    seconds_ahead = shared;
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    prepare();
    if (system_gettime(clock, now) != 0) return -1;
    switch (clock) // The clocks that count processor time stay as they are.
    {
        case CLOCK_REALTIME:
        case CLOCK_REALTIME_COARSE:
        case CLOCK_MONOTONIC:
        case CLOCK_MONOTONIC_COARSE:
        case CLOCK_BOOTTIME:
            now->tv_sec += *seconds_ahead;
    }

    return 0;
}

// The caller has computed its deadline from a fast clock, but the kernel compares it with the real one.
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline)
{
    prepare();
    struct timespec real = {.tv_sec = deadline->tv_sec - *seconds_ahead, .tv_nsec = deadline->tv_nsec};
    return system_timedwait(condition, mutex, &real);
}

// A store in a folder names each new object with a hard link. The times of its files are the store's clock, by which objects are deleted.
int link(const char *file, const char *name)
{
    struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}};
    clock_gettime(CLOCK_REALTIME, &times[1]);
    return utimensat(AT_FDCWD, file, times, 0) == 0 ? linkat(AT_FDCWD, file, AT_FDCWD, name, 0) : -1;
}
