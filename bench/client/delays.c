// delays SYNC_US ONE_WAY_US COUNTERS_FILE COMMAND…
//
// Runs COMMAND in a new network namespace, and delays every packet to 127.0.0.1 and every sync of COMMAND and its
// descendants. Both delays apply below the system calls, so they treat programs in C, Go and Node.js alike. The usual
// tools do not: LD_PRELOAD misses Go, strace also stops threads that never sync, and many kernels lack netem.
// It needs Linux 5.19, iproute2 and root.
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/if_tun.h>
#include <linux/seccomp.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define QUEUE_SIZE 65536
// LMDB's second sync is a write of this size to a file that is open with O_DSYNC.
#define LMDB_META_BYTES 128
// Events are released this much early at most, so that a burst needs only one timer.
#define BATCH_US 50

struct total { int64_t count, delay_us; };
// The content of COUNTERS_FILE, which delays.ts reads.
struct counters { int64_t pid; struct total packets, syncs; };
struct event { int64_t arrived_us; size_t size; void *data; };
struct queue { int64_t delay_us; struct total *total; uint64_t head, tail; struct event events[QUEUE_SIZE]; };

static struct queue packets, syncs;

static int check(int result, const char *what) {
  if (result < 0) err(1, "%s", what);
  return result;
}

static int64_t now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void push(struct queue *queue, const void *data, size_t size) {
  void *copy = malloc(size);
  if (copy == NULL || queue->tail - queue->head == QUEUE_SIZE) errx(1, "too many delayed events");
  queue->events[queue->tail++ % QUEUE_SIZE] = (struct event){now_us(), size, memcpy(copy, data, size)};
}

static int64_t wait_us(const struct queue *queue) {
  if (queue->head == queue->tail) return 999999;
  int64_t left = queue->events[queue->head % QUEUE_SIZE].arrived_us + queue->delay_us - now_us();
  return left > 0 ? left : 0;
}

static struct event *pop_due(struct queue *queue) {
  if (wait_us(queue) > BATCH_US) return NULL;
  struct event *event = &queue->events[queue->head++ % QUEUE_SIZE];
  queue->total->count++;
  queue->total->delay_us += now_us() - event->arrived_us;
  return event;
}

// Returns a TUN device. Local senders are routed into it, and a packet that is written back is delivered locally.
static int intercept_packets(void) {
  check(unshare(CLONE_NEWNET), "create a network namespace");
  int tun = check(open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC), "open /dev/net/tun");
  struct ifreq device = {.ifr_name = "delay", .ifr_flags = IFF_TUN | IFF_NO_PI};
  check(ioctl(tun, TUNSETIFF, &device), "create a TUN device");
  if (system("set -e; cd /proc/sys/net/ipv4/conf;"
             "echo 1 >delay/route_localnet; echo 1 >delay/accept_local; echo 0 >delay/rp_filter; echo 0 >all/rp_filter;"
             "ip link set lo up; ip link set delay mtu 65000 txqueuelen 10000 up;"
             "ip rule add pref 2 lookup local; ip rule del pref 0;"
             "ip route add 127.0.0.1 dev delay src 127.0.0.1 table 100; ip rule add pref 1 iif lo lookup 100") != 0)
    errx(1, "could not route 127.0.0.1 through the TUN device");
  return tun;
}

// Returns a seccomp listener. A thread that syncs sleeps until the listener lets the real call continue.
static int intercept_syncs(void) {
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fsync, 4, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fdatasync, 3, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_pwrite64, 0, 3),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[2])),
      BPF_JUMP(BPF_JMP | BPF_JEQ, LMDB_META_BYTES, 0, 1),
      BPF_STMT(BPF_RET, SECCOMP_RET_USER_NOTIF),
      BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
  };
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  // Without the second flag, the signals of Go's scheduler would restart a delay.
  int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  return check(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter), "install a seccomp filter");
}

static void relay(int tun, int listener) {
  static char packet[65536];
  struct pollfd inputs[] = {{tun, POLLIN, 0}, {listener, POLLIN, 0}};
  for (;;) {
    int64_t timeout_us = wait_us(wait_us(&packets) < wait_us(&syncs) ? &packets : &syncs);
    ppoll(inputs, 2, &(struct timespec){0, timeout_us * 1000}, NULL);
    struct seccomp_notif call = {0};
    if (inputs[1].revents & POLLIN && ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
      struct seccomp_notif_resp reply = {.id = call.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
      push(&syncs, &reply, sizeof reply);
    }
    for (struct event *due; (due = pop_due(&syncs)); free(due->data))
      ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, due->data); // fails only if the thread was killed
    for (struct event *due; (due = pop_due(&packets)); free(due->data))
      check(write(tun, due->data, due->size), "deliver a packet");
    for (ssize_t size; (size = read(tun, packet, sizeof packet)) > 0;) push(&packets, packet, size);
  }
}

int main(int argc, char **argv) {
  if (argc < 5) errx(64, "usage: delays SYNC_US ONE_WAY_US COUNTERS_FILE COMMAND...");
  int file = check(open(argv[3], O_RDWR | O_CREAT | O_CLOEXEC, 0600), argv[3]);
  check(ftruncate(file, sizeof(struct counters)), argv[3]);
  struct counters *counters = mmap(NULL, sizeof *counters, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (counters == MAP_FAILED) err(1, "%s", argv[3]);
  syncs.delay_us = atoi(argv[1]);
  syncs.total = &counters->syncs;
  packets.delay_us = atoi(argv[2]);
  packets.total = &counters->packets;
  int tun = intercept_packets();
  int listener = intercept_syncs();

  // COMMAND keeps this process id, so it gets the caller's signals. The relay ends with it.
  pid_t command = getpid();
  if (check(fork(), "fork") > 0) check(execvp(argv[4], argv + 4), argv[4]);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != command) return 0;
  // At normal priority, the delays would be longer for a side that keeps the CPUs busier.
  if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){1}) < 0) warn("delays may be late: real-time priority");
  counters->pid = getpid();
  relay(tun, listener);
}
