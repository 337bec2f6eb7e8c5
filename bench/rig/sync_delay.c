// A library for LD_PRELOAD that adds DELAY_NS to each fsync, fdatasync and syncfs. cloud_disks.py compiles it. Needs glibc 2.34.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

typedef void *Lookup(void *, const char *);

// A runtime's signals must not shorten the delay.
static void delay(void)
{
    struct timespec left = {.tv_nsec = DELAY_NS};
    while (clock_nanosleep(CLOCK_MONOTONIC, 0, &left, &left) == EINTR) {}
}

#define DELAYED(name) int name(int file) { delay(); return (int)syscall(SYS_##name, file); }
DELAYED(fsync)
DELAYED(fdatasync)
DELAYED(syncfs)

// P/Invoke searches only the library that it names, so it would miss the functions above. For them, search the whole process instead.
void *dlsym(void *handle, const char *symbol)
{
    Lookup *lookup = (Lookup *)dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
    int is_delayed = strcmp(symbol, "fsync") == 0 || strcmp(symbol, "fdatasync") == 0 || strcmp(symbol, "syncfs") == 0;
    // With -O2 this is a tail call, so RTLD_NEXT still counts from the real caller.
    return lookup(is_delayed && handle != RTLD_NEXT ? RTLD_DEFAULT : handle, symbol);
}
