// A library for LD_PRELOAD that makes the files below ILL_FOLDER ill. illnesses.py compiles it. Needs glibc 2.34.
// The first byte of the file ILL_SWITCH names the illness, and may change at any time.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { WRITES_HANG = 'w', WRITES_SLOW = 's', READS_HANG = 'r', BAD_SECTOR = 'b' };
enum { SLOW_MS = 400, POLL_MS = 50, SECTOR_BYTES = 512, PATH_BYTES = 1024 };

typedef void *Lookup(void *, const char *);

static const volatile char *illness = "";
static const char *folder, *sector_text;
static pthread_mutex_t sector_lock = PTHREAD_MUTEX_INITIALIZER;
static struct { ino_t file; off_t at; int is_rewritten; } sector;

__attribute__((constructor)) static void map_switch(void)
{
    folder = getenv("ILL_FOLDER");
    sector_text = getenv("ILL_SECTOR_TEXT");
    int file = open(getenv("ILL_SWITCH"), O_RDONLY | O_CLOEXEC);
    if (file < 0 || (illness = mmap(NULL, 1, PROT_READ, MAP_SHARED, file, 0)) == MAP_FAILED) abort();
    close(file);
}

// A runtime's signals must not shorten the time.
static void rest(long ms)
{
    struct timespec left = {.tv_nsec = ms * 1000000};
    while (clock_nanosleep(CLOCK_MONOTONIC, 0, &left, &left) == EINTR) {}
}

static int find_path(int file, char path[PATH_BYTES])
{
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    ssize_t length = readlink(link, path, PATH_BYTES - 1);
    path[length < 0 ? 0 : length] = 0;
    return strncmp(path, folder, strlen(folder)) == 0;
}

static int suffers(int file, char from)
{
    char path[PATH_BYTES];
    return *illness == from && find_path(file, path);
}

static void hang(int file, char from)
{
    if (suffers(file, from)) while (*illness == from) rest(POLL_MS);
}

static int has_sector_text(int file, off_t at)
{
    char content[SECTOR_BYTES];
    ssize_t length = syscall(SYS_pread64, file, content, sizeof content, at);
    return length > 0 && memmem(content, length, sector_text, strlen(sector_text));
}

// The bad sector is where the first read of a segment begins that would find ILL_SECTOR_TEXT. As on a real disk, a write there mends it.
static int meets_bad_sector(int file, off_t at, size_t count, int is_write)
{
    char path[PATH_BYTES];
    struct stat status;
    if (*illness != BAD_SECTOR || !find_path(file, path) || fstat(file, &status) != 0) return 0;
    if (at < 0) at = lseek(file, 0, SEEK_CUR);
    off_t end = at + (off_t)count;
    pthread_mutex_lock(&sector_lock);
    if (!sector.file && !is_write && strstr(path, ".log") && has_sector_text(file, at)) {
        sector.file = status.st_ino;
        sector.at = at;
        fprintf(stderr, "ill_disk: byte %lld of %s is unreadable\n", (long long)at, path);
    }
    off_t first = sector.at / SECTOR_BYTES * SECTOR_BYTES;
    int meets = sector.file == status.st_ino && !sector.is_rewritten && at < first + SECTOR_BYTES && first < end;
    if (meets && is_write && at <= sector.at && sector.at < end) sector.is_rewritten = 1;
    pthread_mutex_unlock(&sector_lock);
    return meets;
}

// A position of -1 means that of the file.
static void before_write(int file, off_t at, size_t count)
{
    hang(file, WRITES_HANG);
    if (suffers(file, WRITES_SLOW)) rest(SLOW_MS);
    meets_bad_sector(file, at, count, 1);
}

static int read_fails(int file, off_t at, size_t count)
{
    hang(file, READS_HANG);
    if (!meets_bad_sector(file, at, count, 0)) return 0;
    errno = EIO;
    return 1;
}

static size_t bytes_of(const struct iovec *parts, int count)
{
    size_t bytes = 0;
    while (count > 0) bytes += parts[--count].iov_len;
    return bytes;
}

int fsync(int file) { hang(file, WRITES_HANG); return (int)syscall(SYS_fsync, file); }
int fdatasync(int file) { hang(file, WRITES_HANG); return (int)syscall(SYS_fdatasync, file); }
int ftruncate64(int file, off64_t size) { hang(file, WRITES_HANG); return (int)syscall(SYS_ftruncate, file, size); }

ssize_t write(int file, const void *bytes, size_t count)
{
    before_write(file, -1, count);
    return syscall(SYS_write, file, bytes, count);
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t at)
{
    before_write(file, at, count);
    return syscall(SYS_pwrite64, file, bytes, count, at);
}

ssize_t pwritev64(int file, const struct iovec *parts, int count, off64_t at)
{
    before_write(file, at, bytes_of(parts, count));
    return syscall(SYS_pwritev, file, parts, count, at, 0);
}

ssize_t read(int file, void *bytes, size_t count)
{
    return read_fails(file, -1, count) ? -1 : syscall(SYS_read, file, bytes, count);
}

ssize_t pread64(int file, void *bytes, size_t count, off64_t at)
{
    return read_fails(file, at, count) ? -1 : syscall(SYS_pread64, file, bytes, count, at);
}

ssize_t preadv64(int file, const struct iovec *parts, int count, off64_t at)
{
    return read_fails(file, at, bytes_of(parts, count)) ? -1 : syscall(SYS_preadv, file, parts, count, at, 0);
}

ssize_t sendfile64(int target, int file, off64_t *at, size_t count)
{
    return read_fails(file, at ? *at : -1, count) ? -1 : syscall(SYS_sendfile, target, file, at, count);
}

// P/Invoke searches only the library that it names, so it would miss the functions above. For them, search the whole process instead.
void *dlsym(void *handle, const char *symbol)
{
    static const char *const replaced[][2] = {
        {"fsync", "fsync"}, {"fdatasync", "fdatasync"}, {"pwritev", "pwritev64"}, {"sendfile", "sendfile64"}};
    Lookup *lookup = (Lookup *)dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
    for (size_t i = 0; handle != RTLD_NEXT && i < sizeof replaced / sizeof *replaced; i++)
        if (strcmp(symbol, replaced[i][0]) == 0) return lookup(RTLD_DEFAULT, replaced[i][1]);
    // With -O2 this is a tail call, so RTLD_NEXT still counts from the real caller.
    return lookup(handle, symbol);
}
