/*
 * Journals what a process does to the files below one directory, so that a test can take back, after a
 * kill -9, everything that no completed sync covers: what a power cut would have done.
 *
 * Loaded with LD_PRELOAD. POWER_CUT_DIRECTORY names the directory (an absolute path), POWER_CUT_JOURNAL the
 * journal (outside it). POWER_CUT_FAIL_SYNC=N makes the N-th fdatasync/fsync of a file fail with EIO.
 * POWER_CUT_SYNC_DELAY names a file with one 64-bit number: every sync waits until that many milliseconds have passed.
 *
 * A record is a struct of 32 bytes, little-endian, then the path, then the data written (or the new name):
 *   u32 magic, u8 operation, u8[3] zero, i32 fd, u32 length of path, u32 length of data, u32 zero, u64 offset
 * Records are appended under one lock with one writev, so they never interleave. A write is recorded after it
 * completed; a sync once before it starts and once after it succeeded: a write recorded before the start is
 * covered by the sync, any other is not.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

constexpr uint32_t MAGIC = 0x4d4c5243;
constexpr int DESCRIPTORS = 65536;

enum operation : uint8_t {
  OPERATION_CREATE = 1,
  OPERATION_WRITE = 2,
  OPERATION_TRUNCATE = 3,
  OPERATION_SYNC_START = 4,
  OPERATION_SYNC_END = 5,
  OPERATION_RENAME = 6,
  OPERATION_UNLINK = 7,
  OPERATION_MKDIR = 8,
  OPERATION_RMDIR = 9,
  OPERATION_OPEN = 10,
};

struct header {
  uint32_t magic;
  uint8_t operation;
  uint8_t zero[3];
  int32_t fd;
  uint32_t path_length;
  uint32_t data_length;
  uint32_t pad;
  uint64_t offset;
};
static_assert(sizeof(struct header) == 32);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int journal = -1;
static const char *directory;
static size_t directory_length;
static char *paths[DESCRIPTORS];
static long fail_sync = -1;
static long sync_count = 0;
/* By how much the wall clock is wrong, in milliseconds. Whoever started the process changes it in the file. */
static const volatile int64_t *clock_error = nullptr;

/* The least duration of a sync, in milliseconds. It is changed in the same way, also while a sync waits. */
static const volatile int64_t *sync_delay = nullptr;

/* Maps the number in the file that the variable names; nullptr if it is not set. */
static const volatile int64_t *shared_number(const char *variable) {
  const char *path = getenv(variable);
  if (path == nullptr) {
    return nullptr;
  }
  int fd = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
  void *memory = fd < 0 ? MAP_FAILED : mmap(nullptr, sizeof(int64_t), PROT_READ, MAP_SHARED, fd, 0);
  if (memory == MAP_FAILED) {
    abort();
  }
  syscall(SYS_close, fd);
  return memory;
}

[[gnu::constructor]] static void start(void) {
  clock_error = shared_number("POWER_CUT_CLOCK");
  sync_delay = shared_number("POWER_CUT_SYNC_DELAY");
  const char *journal_path = getenv("POWER_CUT_JOURNAL");
  const char *fail = getenv("POWER_CUT_FAIL_SYNC");
  directory = getenv("POWER_CUT_DIRECTORY");
  if (journal_path == nullptr || directory == nullptr) {
    directory = nullptr;
    return;
  }
  directory_length = strlen(directory);
  if (fail != nullptr) {
    fail_sync = atol(fail);
  }
  journal = (int)syscall(SYS_openat, AT_FDCWD, journal_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
}

/* The absolute path when it is below the directory (or the directory itself), else nullptr. The caller frees. */
static char *watched(const char *path) {
  char full[PATH_MAX];
  if (directory == nullptr || journal < 0 || path == nullptr) {
    return nullptr;
  }
  if (path[0] == '/') {
    snprintf(full, sizeof full, "%s", path);
  } else {
    char cwd[PATH_MAX];
    if (getcwd(cwd, sizeof cwd) == nullptr) {
      return nullptr;
    }
    if (snprintf(full, sizeof full, "%s/%s", cwd, path) >= (int)sizeof full) {
      return nullptr;
    }
  }
  if (strncmp(full, directory, directory_length) != 0) {
    return nullptr;
  }
  if (full[directory_length] != '/' && full[directory_length] != '\0') {
    return nullptr;
  }
  return strdup(full);
}

static void append(uint8_t operation, int fd, const char *path, const struct iovec *data, int count, size_t length,
                   uint64_t offset) {
  struct header header = {MAGIC, operation, {0}, fd, (uint32_t)strlen(path), (uint32_t)length, 0, offset};
  struct iovec head[2] = {{&header, sizeof header}, {(void *)path, header.path_length}};
  size_t left = length;
  pthread_mutex_lock(&lock);
  if (syscall(SYS_writev, journal, head, 2) < 0) {
    abort();
  }
  for (int index = 0; index < count && left > 0; index++) {
    const char *bytes = data[index].iov_base;
    size_t size = data[index].iov_len < left ? data[index].iov_len : left;
    left -= size;
    while (size > 0) {
      long done = syscall(SYS_write, journal, bytes, size);
      if (done < 0) {
        abort();
      }
      bytes += done;
      size -= (size_t)done;
    }
  }
  pthread_mutex_unlock(&lock);
}

static void append_text(uint8_t operation, int fd, const char *path, const char *text) {
  struct iovec data = {(void *)text, strlen(text)};
  append(operation, fd, path, &data, 1, data.iov_len, 0);
}

static void remember(int fd, char *path) {
  if (fd < 0 || fd >= DESCRIPTORS) {
    free(path);
    return;
  }
  pthread_mutex_lock(&lock);
  free(paths[fd]);
  paths[fd] = path;
  pthread_mutex_unlock(&lock);
}

static char *path_of(int fd) {
  char *path = nullptr;
  if (journal < 0 || fd < 0 || fd >= DESCRIPTORS || paths[fd] == nullptr) {
    return nullptr;
  }
  pthread_mutex_lock(&lock);
  if (paths[fd] != nullptr) {
    path = strdup(paths[fd]);
  }
  pthread_mutex_unlock(&lock);
  return path;
}

static int opened(int at, const char *path, int flags, mode_t mode) {
  char *full = watched(path);
  bool existed = true;
  if (full != nullptr && (flags & O_CREAT) != 0) {
    existed = syscall(SYS_faccessat, AT_FDCWD, full, F_OK) == 0;
  }
  int fd = (int)syscall(SYS_openat, at, path, flags, mode);
  if (full == nullptr) {
    if (fd >= 0 && fd < DESCRIPTORS && paths[fd] != nullptr) {
      remember(fd, nullptr);
    }
    return fd;
  }
  if (fd < 0) {
    free(full);
    return fd;
  }
  if (!existed) {
    append(OPERATION_CREATE, fd, full, nullptr, 0, 0, 0);
  } else if ((flags & O_TRUNC) != 0) {
    append(OPERATION_OPEN, fd, full, nullptr, 0, 0, 0);
    append(OPERATION_TRUNCATE, fd, full, nullptr, 0, 0, 0);
  } else {
    append(OPERATION_OPEN, fd, full, nullptr, 0, 0, 0);
  }
  remember(fd, full);
  return fd;
}

int open(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return opened(AT_FDCWD, path, flags, mode);
}

int open64(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return opened(AT_FDCWD, path, flags | O_LARGEFILE, mode);
}

int close(int fd) {
  if (fd >= 0 && fd < DESCRIPTORS && paths[fd] != nullptr) {
    remember(fd, nullptr);
  }
  return (int)syscall(SYS_close, fd);
}

static ssize_t wrote(int fd, const struct iovec *data, int count, ssize_t result, off64_t offset) {
  if (result > 0) {
    int saved = errno;
    char *path = path_of(fd);
    long end = offset >= 0 || path == nullptr ? 0 : syscall(SYS_lseek, fd, 0, SEEK_CUR);
    if (end < 0) {
      /* Not a file any more: the number went to a socket or a pipe behind our back. */
      remember(fd, nullptr);
    } else if (path != nullptr) {
      append(OPERATION_WRITE, fd, path, data, count, (size_t)result,
             offset >= 0 ? (uint64_t)offset : (uint64_t)(end - (long)result));
    }
    free(path);
    errno = saved;
  }
  return result;
}

ssize_t write(int fd, const void *bytes, size_t size) {
  struct iovec data = {(void *)bytes, size};
  return wrote(fd, &data, 1, syscall(SYS_write, fd, bytes, size), -1);
}

ssize_t writev(int fd, const struct iovec *data, int count) {
  return wrote(fd, data, count, syscall(SYS_writev, fd, data, count), -1);
}

ssize_t pwrite(int fd, const void *bytes, size_t size, off_t offset) {
  struct iovec data = {(void *)bytes, size};
  return wrote(fd, &data, 1, syscall(SYS_pwrite64, fd, bytes, size, offset), offset);
}

ssize_t pwrite64(int fd, const void *bytes, size_t size, off64_t offset) {
  struct iovec data = {(void *)bytes, size};
  return wrote(fd, &data, 1, syscall(SYS_pwrite64, fd, bytes, size, offset), offset);
}

ssize_t pwritev(int fd, const struct iovec *data, int count, off_t offset) {
  return wrote(fd, data, count, syscall(SYS_pwritev, fd, data, count, (long)offset, 0L), offset);
}

ssize_t pwritev64(int fd, const struct iovec *data, int count, off64_t offset) {
  return wrote(fd, data, count, syscall(SYS_pwritev, fd, data, count, (long)offset, 0L), offset);
}

static int truncated(int fd, off64_t size) {
  int result = (int)syscall(SYS_ftruncate, fd, size);
  char *path = result == 0 ? path_of(fd) : nullptr;
  if (path != nullptr) {
    append(OPERATION_TRUNCATE, fd, path, nullptr, 0, 0, (uint64_t)size);
    free(path);
  }
  return result;
}

int ftruncate(int fd, off_t size) { return truncated(fd, size); }
int ftruncate64(int fd, off64_t size) { return truncated(fd, size); }

static int synced(int fd, long call) {
  for (int64_t waited_ms = 0; sync_delay != nullptr && waited_ms < *sync_delay; waited_ms += 20) {
    usleep(20000);
  }
  char *path = path_of(fd);
  if (path == nullptr) {
    return (int)syscall(call, fd);
  }
  append(OPERATION_SYNC_START, fd, path, nullptr, 0, 0, 0);
  struct stat status;
  bool is_file = fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
  if (is_file && fail_sync >= 0 && __atomic_add_fetch(&sync_count, 1, __ATOMIC_SEQ_CST) == fail_sync) {
    free(path);
    errno = EIO;
    return -1;
  }
  int result = (int)syscall(call, fd);
  if (result == 0) {
    append(OPERATION_SYNC_END, fd, path, nullptr, 0, 0, 0);
  }
  free(path);
  return result;
}

int fsync(int fd) { return synced(fd, SYS_fsync); }
int fdatasync(int fd) { return synced(fd, SYS_fdatasync); }

int rename(const char *from, const char *to) {
  char *full_from = watched(from);
  char *full_to = watched(to);
  int result = (int)syscall(SYS_renameat, AT_FDCWD, from, AT_FDCWD, to);
  if (result == 0 && full_from != nullptr && full_to != nullptr) {
    append_text(OPERATION_RENAME, -1, full_from, full_to);
  }
  free(full_from);
  free(full_to);
  return result;
}

/* Like `watched`, for a path that may be relative to the open directory `at`. */
static char *watched_at(int at, const char *path) {
  if (at == AT_FDCWD || path[0] == '/') {
    return watched(path);
  }
  char link[32];
  char full[PATH_MAX];
  snprintf(link, sizeof link, "/proc/self/fd/%d", at);
  ssize_t length = readlink(link, full, sizeof full - 1);
  if (length < 0) {
    return nullptr;
  }
  int room = (int)sizeof full - (int)length;
  return snprintf(full + length, (size_t)room, "/%s", path) < room ? watched(full) : nullptr;
}

/* `fs.rmSync` calls `unlinkat` and `remove`. */
int unlinkat(int at, const char *path, int flags) {
  char *full = watched_at(at, path);
  int result = (int)syscall(SYS_unlinkat, at, path, flags);
  if (result == 0 && full != nullptr) {
    append((flags & AT_REMOVEDIR) != 0 ? OPERATION_RMDIR : OPERATION_UNLINK, -1, full, nullptr, 0, 0, 0);
  }
  free(full);
  return result;
}

int unlink(const char *path) { return unlinkat(AT_FDCWD, path, 0); }
int rmdir(const char *path) { return unlinkat(AT_FDCWD, path, AT_REMOVEDIR); }

int remove(const char *path) {
  int result = unlink(path);
  return result != 0 && errno == EISDIR ? rmdir(path) : result;
}

int mkdir(const char *path, mode_t mode) {
  char *full = watched(path);
  int result = (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode);
  if (result == 0 && full != nullptr) {
    append(OPERATION_MKDIR, -1, full, nullptr, 0, 0, 0);
  }
  free(full);
  return result;
}

int clock_gettime(clockid_t id, struct timespec *now) {
  static int (*real)(clockid_t, struct timespec *) = nullptr;
  if (real == nullptr) {
    real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
  }
  int result = real(id, now);
  if (result == 0 && clock_error != nullptr && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)) {
    int64_t error = *clock_error;
    now->tv_sec += error / 1000;
    now->tv_nsec += error % 1000 * 1000000;
    if (now->tv_nsec >= 1000000000) {
      now->tv_sec++;
      now->tv_nsec -= 1000000000;
    } else if (now->tv_nsec < 0) {
      now->tv_sec--;
      now->tv_nsec += 1000000000;
    }
  }
  return result;
}

int gettimeofday(struct timeval *now, [[maybe_unused]] void *zone) {
  struct timespec precise;
  int result = clock_gettime(CLOCK_REALTIME, &precise);
  now->tv_sec = precise.tv_sec;
  now->tv_usec = precise.tv_nsec / 1000;
  return result;
}
