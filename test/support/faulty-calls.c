// Preloaded into a sequencer and its children. While the file $FAULT_FILE holds `hangs`, `is slow` or `fails`, that
// happens to every call for a path or host name that contains $FAULT_MATCH. The match `stdout` means writes to stdout.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

// syscall takes a number and six arguments. The last one is the offset of an mmap.
typedef long Call(long, long, long, long, long, long, long);
#define NEXT(name) ((Call *)dlsym(RTLD_NEXT, name))

static char mode(void) {
  char first = 0;
  long fd = NEXT("open64")((long)getenv("FAULT_FILE"), 0, 0, 0, 0, 0, 0);
  if ((int)fd < 0) return 0;
  if (read(fd, &first, 1) != 1) first = 0;
  close(fd);
  return first;
}

// Returns 1 if the call must fail.
static int fault(const char *name) {
  const char *match = getenv("FAULT_MATCH");
  if (!name || !match || !strstr(name, match)) return 0;
  while (mode() == 'h') usleep(100000);
  if (mode() == 'i') usleep(1600000);
  if (mode() != 'f') return 0;
  errno = EIO;
  return 1;
}

#define WRAP(function, type, subject, failure)                                           \
  type wrapped_##function(long, long, long, long, long, long, long) __asm__(#function);  \
  type wrapped_##function(long a, long b, long c, long d, long e, long f, long g) {      \
    static Call *next;                                                                   \
    if (!next) next = NEXT(#function);                                                   \
    return fault((const char *)(subject)) ? failure : (type)next(a, b, c, d, e, f, g);   \
  }

WRAP(open64, int, a, -1)
WRAP(opendir, long, a, 0)
WRAP(scandir64, int, a, -1)
WRAP(mkdir, int, a, -1)
WRAP(getaddrinfo, int, a, EAI_AGAIN)
WRAP(write, long, (int)a == 1 ? "stdout" : NULL, -1)
// libuv calls statx by its number.
WRAP(syscall, long, a == SYS_statx ? c : 0, -1)
